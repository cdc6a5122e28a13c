namespace Graft.Bench.Transactions;

/// <summary>A transaction that reads a row's counter and increments it.</summary>
/// <param name="rows">The number of rows to choose from.</param>
/// <param name="seed">The seed for choosing rows.</param>
internal sealed class CounterScript(int rows, int seed) : TransactionScript
{
    private readonly Random _random = new(seed);
    private long _row = 1;

    /// <summary>Returns the statements that create and fill the table.</summary>
    internal static string[] Tables(int rows) =>
        [
            "CREATE TABLE counter (id INTEGER PRIMARY KEY, n INTEGER NOT NULL)",
            "WITH RECURSIVE number(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM number WHERE i < "
                + $"{rows}) INSERT INTO counter SELECT i, 0 FROM number",
        ];

    internal override int Length => 2;

    internal override void Renew() => _row = _random.Next(rows) + 1;

    internal override ScriptStatement? Next(int step, long last) =>
        step switch
        {
            0 => new ScriptStatement("SELECT n FROM counter WHERE id = ?", true, _row),
            1 => new ScriptStatement("UPDATE counter SET n = ? WHERE id = ?", false, last + 1, _row),
            _ => null,
        };
}
