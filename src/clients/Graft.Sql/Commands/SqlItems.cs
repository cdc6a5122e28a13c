using System.Text;

namespace Graft.Sqlite;

/// <summary>Encodes the statements of commands and queries (docs/internals/sql-format.md, <i>Commands</i>).</summary>
internal static class SqlItems
{
    private static readonly SqlStatement Blank = new(" ");

    /// <summary>Returns the number of bytes that <see cref="Write"/> produces.</summary>
    internal static int SizeOf(
        IReadOnlyList<SqlStatement> statements,
        bool hasRowCounts = false,
        ConnectionState? connection = null
    )
    {
        int size = SqlByteWriter.SizeOf(statements.Count);
        SqlStatement? previous = null;
        for (int item = 0; item < statements.Count; item++)
        {
            SqlStatement statement = statements[item];
            size = checked(size + SqlByteWriter.SizeOfBlob(NewText(statement, ref previous)?.TextBytes ?? 0));
            size +=
                (hasRowCounts ? SqlByteWriter.SizeOf(NumberOf(statement.ExpectedRowCount)) : 0)
                + SqlByteWriter.SizeOf(statement.Parameters.Count + (connection is null ? 0 : 1))
                + (connection is null ? 0 : ConnectionParameter.SizeOf(connection));
            connection = null;
            for (int at = 0, count = statement.Parameters.Count; at < count; at++)
            {
                SqlParameter parameter = statement.Parameters[at];
                size = checked(
                    size
                    + (parameter.Name is null ? 1 : SqlByteWriter.SizeOfText(parameter.Name))
                    + SqlByteWriter.SizeOfValue(parameter.Value)
                );
            }
        }

        return size;
    }

    /// <summary>Writes the statements. An empty SQL text means the same text as the previous item.</summary>
    internal static void Write(
        SqlByteWriter writer,
        IReadOnlyList<SqlStatement> statements,
        bool hasRowCounts = false,
        ConnectionState? connection = null
    )
    {
        writer.WriteNumber(statements.Count);
        SqlStatement? previous = null;
        for (int item = 0; item < statements.Count; item++)
        {
            SqlStatement statement = statements[item];
            if (NewText(statement, ref previous) is { } text)
            {
                text.WriteText(writer);
            }
            else
            {
                writer.WriteNumber(0);
            }

            if (hasRowCounts)
            {
                WriteRowCount(writer, statement.ExpectedRowCount);
            }

            writer.WriteNumber(statement.Parameters.Count + (connection is null ? 0 : 1));
            if (connection is not null)
            {
                ConnectionParameter.Write(writer, connection);
                connection = null;
            }

            for (int at = 0, count = statement.Parameters.Count; at < count; at++)
            {
                SqlParameter parameter = statement.Parameters[at];
                if (parameter.Name is null)
                {
                    writer.Write(0);
                }
                else
                {
                    writer.WriteText(parameter.Name);
                }

                writer.WriteValue(parameter.Value);
            }
        }
    }

    /// <summary>Writes an item's expected row count: 0 for any number, otherwise the count plus one.</summary>
    internal static void WriteRowCount(SqlByteWriter writer, long? expected) => writer.WriteNumber(NumberOf(expected));

    internal static IReadOnlyList<SqlStatement> Read(ref SqlItemReader items)
    {
        var statements = new List<SqlStatement>();
        while (items.ReadItem())
        {
            var parameters = new List<SqlParameter>();
            while (items.ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value))
            {
                if (!name.Span.SequenceEqual(ConnectionParameter.Name))
                {
                    parameters.Add(new SqlParameter(name.IsEmpty ? null : Encoding.UTF8.GetString(name.Span), value));
                }
            }

            statements.Add(
                new SqlStatement(Encoding.UTF8.GetString(items.Sql.Span), parameters)
                {
                    ExpectedRowCount = items.ExpectedRowCount,
                }
            );
        }

        return statements;
    }

    private static long NumberOf(long? expected) => expected is { } count ? checked(count + 1) : 0;

    // Returns null if the previous item has the same text. An empty text would be decoded as a repeat, so it is
    // replaced by a space, which contains no statement either.
    private static SqlStatement? NewText(SqlStatement statement, ref SqlStatement? previous)
    {
        SqlStatement text = previous is not null && statement.TextBytes == 0 ? Blank : statement;
        bool isRepeated = previous?.HasTextOf(text) == true;
        previous = text;
        return isRepeated ? null : text;
    }
}
