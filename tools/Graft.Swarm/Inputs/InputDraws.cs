using System.Text;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Generates input scripts from a seed.</summary>
internal sealed class InputDraws
{
    // Leave gaps between step numbers, because each chunk of a loaded file is a separate entry.
    private const ulong NumbersEach = 100;

    private readonly SeededRandom _random;
    private readonly ValueDraws _values;
    private readonly SchemaDraws _schema;
    private readonly StatementDraws _statements;
    private readonly FileDraws _files;

    internal InputDraws(ulong seed)
    {
        _random = new SeededRandom(seed);
        _values = new ValueDraws(_random);
        var expressions = new ExpressionDraws(_random, _values);
        _schema = new SchemaDraws(_random, _values, expressions);
        _statements = new StatementDraws(_random, _values, expressions);
        _files = new FileDraws(_random, _schema, _statements);
    }

    /// <summary>Generates a script.</summary>
    /// <param name="count">The total number of inputs, including those that create the schema.</param>
    internal InputStep[] Script(int count)
    {
        var steps = new List<InputStep>();
        foreach (string sql in _schema.Opening())
        {
            steps.Add(new InputStep(InputKind.Write, [new SqlRequest([new SqlStatement(sql)])]));
        }

        while (steps.Count < count - 1)
        {
            steps.Add(Step());
        }

        steps.Add(new InputStep(InputKind.Read, [new SqlRequest([new SqlStatement("PRAGMA integrity_check")])]));
        for (int i = 0; i < steps.Count; i++)
        {
            steps[i] = steps[i] with
            {
                Number = ((ulong)i + 1) * NumbersEach,
                EndsBatch = _random.Chance(250) || i == steps.Count - 1,
                Restarts = _random.Chance(100),
                Installs = _random.Chance(50),
            };
        }

        return [.. steps];
    }

    /// <summary>Adds requests that need effects replication to a script, without changing its other steps.</summary>
    internal InputStep[] WithEffectsOnly(InputStep[] steps) =>
        [
            .. steps.SelectMany(
                IEnumerable<InputStep> (step) =>
                    step.Kind == InputKind.Write && _random.Chance(120)
                        ? [step, Temporary() with { Number = step.Number + 1 }]
                        : [step]
            ),
        ];

    // The request is atomic and drops its objects, because the reference connection would keep them.
    private InputStep Temporary()
    {
        string[] math = ["sin", "acos", "tanh", "exp", "ln", "log2"];
        string function = math[_random.Next(0, math.Length - 1)];
        string[] statements =
        [
            $"CREATE TEMP TABLE numbers(x, y DEFAULT ({function}(0.5)), z AS (pow(x, y)) STORED)",
            $"CREATE INDEX temp.of_numbers ON numbers({function}(x))",
            "CREATE TEMP VIEW sums AS SELECT count(*), total(z) FROM numbers",
            "CREATE TEMP TRIGGER halves AFTER INSERT ON numbers BEGIN UPDATE numbers SET y=atan2(y, 2); END",
            $"INSERT INTO numbers(x) VALUES ({function}(?)), (?)",
            _random.Chance(500) ? $"CREATE TEMP TABLE copied AS {_statements.Read()}" : "CREATE TABLE temp.copied(a)",
            _statements.Write(),
            "SELECT * FROM numbers, sums; SELECT * FROM copied",
            "DROP VIEW sums; DROP TABLE numbers; DROP TABLE copied",
        ];
        SqlStatement[] bound = [.. statements.Select(sql => WithParameters(Encoding.UTF8.GetBytes(sql)))];
        return new InputStep(InputKind.Write, [RequestOf(bound, allOrNothing: true)]);
    }

    private InputStep Step() =>
        _random.Next(0, 19) switch
        {
            <= 3 => new InputStep(InputKind.Read, [Request(_statements.Read)]),
            4 => new InputStep(
                InputKind.Transaction,
                [.. Enumerable.Range(0, _random.Next(1, 5)).Select(_ => Request(InTransaction))]
            )
            {
                RollsBack = _random.Chance(150),
            },
            5 when _random.Chance(100) => Load(),
            _ => new InputStep(InputKind.Write, [_random.Chance(150) ? Several() : Request(Any)]),
        };

    private InputStep Load()
    {
        byte[] file = _files.Draw(out string how);
        return new InputStep(InputKind.File, []) { File = file, FileText = how };
    }

    private string Any() => _random.Chance(120) ? _schema.Change() : _statements.Write();

    // After a statement in a transaction has failed, PlainRun wraps each statement in a savepoint. FTS3 and FTS4 flush
    // pending data at a savepoint, with an insert that total_changes() counts in plain SQLite but not in Graft.
    private string WithoutTotal() => Any().Replace("total_changes", "changes", StringComparison.Ordinal);

    // From the second row of VALUES on, SQLite treats "x IS TRUE" as "x IS 1" if the whole row is constant, because it
    // compiles such rows without resolving names (sqlite3MultiValues in insert.c). In an open transaction Graft adds
    // non-constant rowids (docs/internals/sqlite.md, A10), so the expression has its documented meaning.
    private string InTransaction()
    {
        string sql = WithoutTotal();
        return !sql.Contains("), (", StringComparison.Ordinal)
            ? sql
            : sql.Replace("IS TRUE", "ISNULL", StringComparison.Ordinal)
                .Replace("IS NOT FALSE", "NOTNULL", StringComparison.Ordinal);
    }

    private SqlRequest Request(Func<string> draw) => RequestOf([Statement(draw())], _random.Chance(300));

    private SqlRequest Several()
    {
        bool allOrNothing = _random.Chance(400);
        bool isTransaction = !allOrNothing && _random.Chance(500);
        var statements = new List<SqlStatement>();
        for (int left = _random.Next(1, 5); left > 0; left--)
        {
            statements.Add(Statement(isTransaction ? WithoutTotal() : Any()));
        }

        if (isTransaction)
        {
            statements.Insert(0, new SqlStatement("BEGIN"));
            statements.Add(new SqlStatement(_random.Chance(800) ? "COMMIT" : "ROLLBACK"));
        }

        return RequestOf(statements, allOrNothing);
    }

    // A question mark in a string also gets a value, and such a statement should still run.
    private static SqlRequest RequestOf(IReadOnlyList<SqlStatement> statements, bool allOrNothing) =>
        new(statements) { AllOrNothing = allOrNothing, BindStrictly = false };

    private SqlStatement Statement(string sql) =>
        WithParameters(_random.Chance(60) ? TextBender.Bend(sql, _random) : Encoding.UTF8.GetBytes(sql));

    private SqlStatement WithParameters(byte[] text)
    {
        var parameters = new List<SqlParameter>();
        foreach (byte one in text)
        {
            if (one == (byte)'?' && !_random.Chance(20))
            {
                parameters.Add(new SqlParameter(null, _values.Parameter()));
            }
        }

        return SqlStatement.FromUtf8(text, parameters);
    }
}
