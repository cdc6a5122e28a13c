using Graft.Consensus;

namespace Graft.Cli.Tests;

/// <summary>Generates scripts with transactions, savepoints, failing statements and awkward values.</summary>
/// <remarks>A script ends every transaction that it begins, provided that none of its statements fails.</remarks>
internal sealed class ScriptGenerator(int seed)
{
    /// <summary>Restores the state that each script starts from.</summary>
    internal const string Reset = """
        DROP TABLE IF EXISTS t; DROP TABLE IF EXISTS rebuilt;
        CREATE TABLE t(id INTEGER PRIMARY KEY, v, d DATETIME);
        INSERT INTO t VALUES (1, 'first', '2026-01-02 03:04:05'), (2, NULL, 20260102), (3, 'third', NULL);
        """;

    private static readonly object?[] Values =
    [
        null,
        "x'41'",
        "X''",
        "",
        "01234",
        "it's; -- no comment",
        "two\nlines;\nCOMMIT;",
        "é𝄞\"\\",
        "2026-01-02T03:04:05+02:00",
        9007199254740993L,
        long.MaxValue,
        1.0,
        0.25,
        Array.Empty<byte>(),
        new byte[] { 0, 65, 255 },
    ];

    private static readonly object?[] Dates = [null, "2026-01-02", "2026-01-02 03:04:05.120", 20260102L, "soon"];

    private readonly SeededRandom _random = new((ulong)seed);
    private readonly List<ScriptStatement> _script = [];

    // An import runs a file with a savepoint or a rollback as one write, so half of the scripts have neither.
    private readonly bool _rollsBack = seed % 2 == 0;

    private long _lastId = 3;
    private int _savepoints;

    internal List<ScriptStatement> Generate()
    {
        for (int block = _random.Next(3, 6); block > 0; block--)
        {
            switch (_random.Next(0, _rollsBack ? 5 : 4))
            {
                case 0:
                    AddWrite(isInTransaction: false);
                    break;
                case 1 when _random.Chance(400):
                    AddRebuild();
                    break;
                case <= 4:
                    Add(Pick("BEGIN", "BEGIN IMMEDIATE", "begin transaction"));
                    AddBody(depth: 0);
                    Add(_rollsBack && _random.Chance(200) ? "ROLLBACK" : Pick("COMMIT", "END"));
                    break;
                default:
                    AddSavepoint(depth: 0);
                    break;
            }
        }

        return _script;
    }

    private void AddBody(int depth)
    {
        for (int step = _random.Next(2, 4); step > 0; step--)
        {
            if (_rollsBack && depth < 2 && _random.Chance(250))
            {
                AddSavepoint(depth + 1);
            }
            else
            {
                AddWrite(isInTransaction: true);
            }
        }
    }

    private void AddSavepoint(int depth)
    {
        string name = $"s{++_savepoints}";
        Add($"SAVEPOINT {name}");
        AddBody(depth);
        if (_random.Chance(400))
        {
            Add($"ROLLBACK TO {name}");
        }

        Add($"RELEASE {name}");
    }

    // The copy fails if a row has no value, and the statements after it would then delete every row.
    private void AddRebuild()
    {
        Add("BEGIN");
        Add($"CREATE TABLE rebuilt(id INTEGER PRIMARY KEY, v{Pick("", " NOT NULL")}, d DATETIME)");
        Add("INSERT INTO rebuilt SELECT * FROM t");
        Add("DROP TABLE t");
        Add("ALTER TABLE rebuilt RENAME TO t");
        Add("COMMIT");
    }

    private void AddWrite(bool isInTransaction)
    {
        if (_random.Chance(isInTransaction ? 90 : 300))
        {
            AddFailure();
            return;
        }

        long id = _random.Next(1, (int)_lastId);
        _script.Add(
            _random.Next(0, 4) switch
            {
                0 => new ScriptStatement("UPDATE t SET v = ? WHERE id = ?", Pick(Values), id),
                1 => new ScriptStatement("DELETE FROM t WHERE id = ?", id),
                _ => new ScriptStatement("INSERT INTO t VALUES (?, ?, ?)", ++_lastId, Pick(Values), Pick(Dates)),
            }
        );
    }

    private void AddFailure()
    {
        long id = ++_lastId;
        Add(
            Pick(
                $"INSERT INTO t VALUES ({id}, 1, NULL), ({id}, 2, NULL)",
                $"INSERT INTO t VALUES ({id}, abs(-9223372036854775807 - 1), NULL)",
                "INSERT INTO missing VALUES (1)",
                "UPDATE t SET WHERE"
            )
        );
    }

    private void Add(string sql) => _script.Add(new ScriptStatement(sql));

    private T Pick<T>(params T[] choices) => choices[_random.Next(0, choices.Length - 1)];
}
