using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Splits a SQL text into statements and distributes the positional parameters among them.</summary>
internal static class StatementSplit
{
    // Estimates that include the objects with which a server runs each statement.
    private const int BytesPerStatement = 512;
    private const int BytesPerParameter = 40;

    internal static IReadOnlyList<SqlStatement> Split(SqlStatement text)
    {
        ReadOnlySpan<byte> sql = text.ToUtf8();
        var statements = new List<SqlStatement>();
        SqlParameter[] positional = [.. text.Parameters.Where(static value => value.Name is null)];
        SqlParameter[] named = [.. text.Parameters.Where(static value => value.Name is not null)];
        (long bytes, long checkedBytes) = (0, 0);
        int taken = 0;
        int length;
        for (int at = 0; at < sql.Length; at += length)
        {
            length = StatementEnd.Find(sql[at..], out bool isEmpty);
            if (isEmpty)
            {
                continue;
            }

            if (at == 0 && length == sql.Length)
            {
                return [text];
            }

            byte[] statementSql = sql.Slice(at, length).ToArray();
            int count =
                taken == positional.Length
                    ? 0
                    : (int)Math.Clamp(PositionalIn(statementSql), 0, positional.Length - taken);
            SqlParameter[] values = count == 0 ? named : [.. named, .. positional.AsSpan(taken, count)];
            SqlStatement statement = SqlStatement.FromUtf8(statementSql, values);
            taken += count;
            bytes += BytesPerStatement + (count == 0 ? 0 : (long)BytesPerParameter * values.Length);
            if (bytes > 2 * checkedBytes)
            {
                checkedBytes = bytes;
                HeapLimit.ForNewRequest(2 * bytes, heldBytes: (2L * sql.Length) + (bytes / 2)).Dispose();
            }

            statements.Add(statement with { ExpectedRowCount = text.ExpectedRowCount });
        }

        return statements;
    }

    // Follows SQLite's numbering (https://sqlite.org/c3ref/bind_blob.html): ?N has the number N, and any other
    // parameter gets the next number.
    private static long PositionalIn(ReadOnlySpan<byte> sql)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        long numbers = 0;
        for (int at = 0; at < sql.Length; )
        {
            int end = SqlTokenReader.EndOf(sql, at, out SqlTokenKind kind);
            if (kind == SqlTokenKind.Parameter)
            {
                string parameter = Encoding.UTF8.GetString(sql[at..end]);
                bool isNumber = int.TryParse(
                    parameter.AsSpan(1),
                    NumberStyles.None,
                    CultureInfo.InvariantCulture,
                    out int number
                );
                numbers =
                    parameter[0] != '?' ? numbers + (names.Add(parameter) ? 1 : 0)
                    : isNumber ? Math.Max(numbers, number)
                    : numbers + 1;
            }

            at = end;
        }

        return numbers - names.Count;
    }
}
