using Graft.Consensus;

namespace Graft.Data.Tests;

/// <summary>Generates random commands for one application, on a table that no other application uses.</summary>
internal sealed class ModelDraws(SeededRandom random, int program)
{
    private readonly string _table = $"t{program}";
    private long _id;

    internal string Schema => $"CREATE TABLE {_table}(id INTEGER PRIMARY KEY, n INTEGER UNIQUE, text TEXT)";

    internal string Contents => $"SELECT id, n, length(text) FROM {_table} ORDER BY id";

    /// <summary>Generates a command.</summary>
    /// <param name="knowsMemory">Whether both connections have the same last rowid and change count.</param>
    /// <param name="mayBegin">Whether the command may begin its own transaction.</param>
    internal ModelCall Draw(bool knowsMemory, bool mayBegin)
    {
        ModelCallKind kind = (ModelCallKind)random.Next(0, 2);
        int rows = random.Chance(500) ? int.MaxValue : random.Next(0, 3);
        return new ModelCall(DrawSql(knowsMemory, mayBegin), kind, rows);
    }

    private string DrawSql(bool knowsMemory, bool mayBegin) =>
        random.Next(0, 23) switch
        {
            < 6 => Insert(),
            < 8 => $"{Insert()} RETURNING id, n",
            8 => $"{Insert()}; {Insert()}; SELECT count(*) FROM {_table}",
            9 => $"{Insert()}; INSERT INTO {_table}(id) VALUES ({_id}); {Insert()}",
            10 => $"UPDATE {_table} SET n = n + 1000 WHERE id % 3 = {random.Next(0, 2)}",
            11 => $"DELETE FROM {_table} WHERE id = {random.Next(1, (int)_id + 1)} RETURNING id",
            12 => $"DELETE FROM {_table} WHERE id > 100000",
            13 or 14 => $"SELECT count(*), sum(n), max(id) FROM {_table}",
            15 => Contents,

            // Microsoft's provider ignores errors that follow unread rows, while Graft reports them.
            16 => $"SELECT id FROM {_table} WHERE n = 7; {Insert(mayFail: false)}; SELECT max(id) FROM {_table}",
            17 when mayBegin => $"BEGIN; {Insert()}; {Insert()}; COMMIT",
            18 when random.Chance(300) => Long(random.Chance(700) ? 2500 : 12_000),
            19 when random.Chance(300) => $"""
                WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r WHERE i < 3000)
                SELECT i, printf('%090d', i) FROM r
                """,
            20 or 21 when knowsMemory => "SELECT last_insert_rowid(), changes()",
            22 when knowsMemory => $"INSERT INTO {_table} VALUES ({++_id}, last_insert_rowid() + 5000000, 'child')",
            _ => $"SELECT id, n FROM {_table} WHERE id >= {_id - 2} ORDER BY id",
        };

    private string Insert(bool mayFail = true) =>
        $"INSERT INTO {_table} VALUES ({++_id}, {(mayFail && random.Chance(100) ? 7 : 10 * _id)}, 'one')";

    // The result arrives in chunks. At the larger size it exceeds what the log retains.
    private string Long(int rows)
    {
        long first = 100_000 + (1_000_000 * ++_id);
        return $"""
            INSERT INTO {_table}
            WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r WHERE i < {rows})
            SELECT {first} + i, NULL, printf('%090d', i) FROM r
            RETURNING id, text
            """;
    }
}
