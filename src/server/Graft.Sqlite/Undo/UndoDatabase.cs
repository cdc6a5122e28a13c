using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>A copy of the current database, with the databases from before and after a write attached.</summary>
/// <remarks>All strings in this folder are raw (<see cref="RawText"/>), except in <see cref="UndoPlan"/>.</remarks>
internal sealed class UndoDatabase(SqliteConnection connection, long bytesMax, CancellationToken cancellationToken)
{
    internal const string Before = "_before";
    internal const string After = "_after";
    internal const string Current = "main";

    // A value becomes hexadecimal UTF-16, which is copied into a literal, a list of values and a statement.
    private const int HeapBytesPerByte = 20;
    private const int HeapBytesPerValue = 200;

    private long _retained;
    private long _uncheckedBytes;

    /// <summary>Whether a deferred foreign key is violated.</summary>
    internal bool HasOpenForeignKeys => connection.HasOpenForeignKeys();

    internal static SqliteConnection Open(SqliteLibrary library, string path) =>
        SqliteConnection.Open(library, Path.GetFullPath(path), OpenFlags.ReadWrite | OpenFlags.NoMutex, vfs: null);

    /// <summary>Returns the SQL literal with which <c>ATTACH</c> opens a file.</summary>
    internal static string PathOf(string path) => SqlLiteral.Of(RawText.From(Path.GetFullPath(path)));

    /// <summary>Joins conditions with AND, in groups, because SQLite limits the depth of an expression.</summary>
    internal static string All(IEnumerable<string> conditions) =>
        string.Join(
            " AND ",
            conditions.DefaultIfEmpty("1").Chunk(50).Select(static c => $"({string.Join(" AND ", c)})")
        );

    internal static string Literal(long value) => value.ToString(CultureInfo.InvariantCulture);

    internal static long? IntegerOf(string? literal) =>
        long.TryParse(literal, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value)
            ? value
            : null;

    /// <summary>A statement that fails the script unless the condition is true.</summary>
    /// <remarks>RAISE is only allowed in triggers. The error for an invalid JSON path contains the path.</remarks>
    internal static string Require(string condition) =>
        $"SELECT json_extract('{{}}','the database changed after the undo was planned') WHERE NOT ({condition});\n";

    /// <summary>
    /// Runs a query, and returns each value as an SQL expression that evaluates to exactly that value.
    /// </summary>
    internal IEnumerable<string[]> Literals(string query) => Read(query, LiteralOf);

    /// <summary>Runs a query, and returns each value as text.</summary>
    internal IEnumerable<string[]> Texts(string query) => Read(query, RawText.Of);

    /// <summary>Counts text that stays in memory until the script is written.</summary>
    internal string Retain(string text)
    {
        ThrowIfTooLarge(_retained += text.Length);
        return text;
    }

    internal void ThrowIfTooLarge(long bytes)
    {
        if (bytes > bytesMax)
        {
            throw new UndoTooLargeException();
        }
    }

    internal long? Integer(string query) => IntegerOf(Texts(query).FirstOrDefault()?[0]);

    internal bool IsTrue(string condition) => Texts($"SELECT 1 WHERE {condition}").Any();

    internal void Execute(string sql)
    {
        cancellationToken.ThrowIfCancellationRequested();
        connection.Execute(Encoding.Latin1.GetBytes(sql));
    }

    /// <summary>Runs a statement, and returns SQLite's error if the schema rejects the statement.</summary>
    internal SqliteException? TryExecute(string sql)
    {
        try
        {
            Execute(sql);
            return null;
        }
        catch (SqliteException exception)
            when (ResultCode.Primary(exception.Code) is ResultCode.Constraint or ResultCode.Error or ResultCode.Mismatch
                && !connection.IsAutocommit
            )
        {
            return exception;
        }
    }

    private IEnumerable<string[]> Read(string query, Func<SqliteStatement, int, string> format)
    {
        using SqliteStatement statement = RawText.Prepare(connection, query);
        while (statement.StepOrThrow())
        {
            cancellationToken.ThrowIfCancellationRequested();
            using HeapLimit.Reservation reservation = ReserveFor(statement);
            string[] values = new string[statement.ColumnCount];
            for (int column = 0; column < values.Length; column++)
            {
                values[column] = format(statement, column);
            }

            yield return values;
        }
    }

    // The plan keeps many small rows, so they count together.
    private HeapLimit.Reservation ReserveFor(SqliteStatement row)
    {
        long bytes = _uncheckedBytes;
        for (int column = 0; HeapLimit.OfThread is not null && column < row.ColumnCount; column++)
        {
            long length = row.Type(column) is SqlValueKind.Text or SqlValueKind.Blob ? row.Bytes(column).Length : 0;
            bytes += HeapBytesPerValue + (HeapBytesPerByte * length);
        }

        _uncheckedBytes = bytes > HeapLimit.SmallBytesMax ? 0 : bytes;
        return HeapLimit.ForStatement(bytes);
    }

    // SQLite's conversion from decimal can miss the nearest double. Scaling by powers of two is always exact.
    private string LiteralOf(SqliteStatement row, int column)
    {
        string literal = SqlLiteral.Of(row, column);
        if (row.Type(column) != SqlValueKind.Real)
        {
            return literal;
        }

        double value = row.Real(column);
        using SqliteStatement parsed = RawText.Prepare(connection, $"SELECT {literal}");
        if (parsed.StepOrThrow() && parsed.Real(0).Equals(value))
        {
            return literal;
        }

        int exponent = Math.ILogB(value) - 52;
        var exact = new StringBuilder($"({Literal((long)Math.ScaleB(value, -exponent))}*1.0");
        for (int left = Math.Abs(exponent); left > 0; left -= 62)
        {
            exact.Append(exponent < 0 ? '/' : '*').Append(Literal(1L << Math.Min(left, 62)));
        }

        return exact.Append(')').ToString();
    }
}
