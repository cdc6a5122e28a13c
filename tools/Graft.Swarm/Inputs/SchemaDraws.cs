using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>
/// Generates statements that create and alter a schema, with expressions wherever the grammar allows them.
/// </summary>
internal sealed class SchemaDraws(SeededRandom random, ValueDraws values, ExpressionDraws expressions)
{
    internal static readonly string[] Columns = ["a", "b", "c", "d"];

    private static readonly string[] Types =
    [
        "",
        "",
        "INTEGER",
        "TEXT",
        "REAL",
        "BLOB",
        "NUMERIC",
        "INT",
        "VARCHAR(10)",
        "ANY",
        "DOUBLE PRECISION",
    ];

    private static readonly string[] Conflicts =
    [
        "",
        "",
        "",
        " ON CONFLICT ROLLBACK",
        " ON CONFLICT ABORT",
        " ON CONFLICT FAIL",
        " ON CONFLICT IGNORE",
        " ON CONFLICT REPLACE",
    ];

    private static readonly string[] Fts5Options =
    [
        "",
        ", c UNINDEXED",
        ", prefix='2 3'",
        ", tokenize='porter ascii'",
        ", tokenize=trigram",
        ", detail=none",
        ", content=''",
        ", content='t3', content_rowid='a'",
        ", columnsize=0",
        ", tokenize='none'",
        ", a",
    ];

    private static readonly string[] Fts4Options =
    [
        "",
        ", tokenize=porter",
        ", tokenize=unicode61",
        ", order=desc",
        ", prefix=\"1\"",
        ", notindexed=b",
        ", content=\"t3\"",
        ", matchinfo=fts3",
        ", compress=upper, uncompress=lower",
    ];

    /// <summary>Generates the initial schema of a script, with objects of every kind.</summary>
    internal IEnumerable<string> Opening()
    {
        yield return Table("t0");
        yield return Table("t1");
        yield return Table("t2");
        yield return $"CREATE TABLE t3(a INTEGER PRIMARY KEY{(random.Chance(500) ? " AUTOINCREMENT" : "")}, b, c, d)";
        yield return FullText("f0", random.Chance(500));
        yield return FullText("f1", random.Chance(500));
        yield return $"CREATE VIRTUAL TABLE r0 USING {Pick("rtree", "rtree_i32")}(id, a, "
            + $"b{Pick("", ", +c", ", c, d")})";
        yield return Index("i0");
        yield return View("v0");
        yield return Trigger("g0");
    }

    /// <summary>Generates one schema change.</summary>
    internal string Change()
    {
        string table = Pick("t0", "t1", "t2", "t3", "t4");
        int n = random.Next(0, 3);
        return random.Next(0, 17) switch
        {
            0 or 1 => Table($"t{random.Next(0, 5)}"),
            2 => $"DROP TABLE {Pick("", "IF EXISTS ")}{Pick(table, "f0", "f1", "r0", "t5")}",
            3 or 4 => Index($"i{n}"),
            5 => $"DROP INDEX {Pick("", "IF EXISTS ")}i{n}",
            6 => View($"v{n}"),
            7 => $"DROP {Pick("VIEW IF EXISTS v", "TRIGGER IF EXISTS g", "TRIGGER g")}{n}",
            8 or 9 => Trigger($"g{n}"),
            10 or 11 => $"ALTER TABLE {table} ADD COLUMN {Column(Pick("d", "e", "e", "\"x y\""))}",
            12 => $"ALTER TABLE {table} DROP COLUMN {Pick("a", "b", "c", "d", "e")}",
            13 => $"ALTER TABLE {table} RENAME COLUMN {Pick(Columns)} TO {Pick("a", "b", "e", "\"select\"")}",
            14 => $"ALTER TABLE {Pick(table, "f0", "r0", "v0")} RENAME TO {Pick("t4", "t5", "f1")}",
            15 => $"CREATE TABLE t{random.Next(4, 5)} AS SELECT {expressions.Draw(2, "a", "b")} AS a, b, c FROM "
                + $"{table}",
            16 => FullText($"f{random.Next(0, 1)}", random.Chance(500)),
            _ => Pick("REINDEX", "REINDEX t0", "REINDEX i0", "REINDEX nocase", "ANALYZE", "ANALYZE t0", "VACUUM"),
        };
    }

    private string Table(string name)
    {
        int count = random.Next(2, 4);
        bool isWithoutRowId = random.Chance(200);
        bool isStrict = random.Chance(200);
        var parts = Columns[..count].Select(Column).ToList();
        string options = isWithoutRowId
            ? isStrict
                ? " WITHOUT ROWID, STRICT"
                : " WITHOUT ROWID"
            : isStrict
                ? " STRICT"
                : "";
        if (isWithoutRowId || random.Chance(150))
        {
            parts.Add($"PRIMARY KEY (a{Pick("", ", b", " DESC", " COLLATE nocase")}){Pick(Conflicts)}");
        }

        if (random.Chance(200))
        {
            parts.Add($"CHECK ({expressions.Draw(2, "a", "b")})");
        }

        if (random.Chance(200))
        {
            parts.Add($"UNIQUE (a, b){Pick(Conflicts)}");
        }

        if (random.Chance(200))
        {
            parts.Add($"FOREIGN KEY ({Pick("a", "b")}) REFERENCES t3{Pick("", "(a)")}{Action()}");
        }

        return $"CREATE TABLE {Pick("", "", "IF NOT EXISTS ")}{name}({string.Join(", ", parts)}){options}";
    }

    private string Column(string name)
    {
        string column = $"{name} {Pick(Types)}";
        for (int left = random.Next(0, 2); left > 0; left--)
        {
            column += random.Next(0, 10) switch
            {
                0 => $" NOT NULL{Pick(Conflicts)}",
                1 => $" UNIQUE{Pick(Conflicts)}",
                2 or 3 => $" DEFAULT ({expressions.Draw(2)})",
                4 => $" DEFAULT {values.Small()}",
                5 => $" CHECK ({expressions.Draw(2, name)})",
                6 or 7 => $" {Pick("", "GENERATED ALWAYS ")}AS "
                    + $"({expressions.Draw(2, "a")}){Pick("", " STORED", " VIRTUAL")}",
                8 => $" COLLATE {Pick(LibraryFunctions.Collations)}",
                9 => $" REFERENCES t3(a){Action()}",
                _ => Pick(" PRIMARY KEY", " PRIMARY KEY AUTOINCREMENT", " NULL", " DEFAULT CURRENT_TIMESTAMP"),
            };
        }

        return column;
    }

    private string Action() =>
        Pick(
            "",
            " ON DELETE CASCADE",
            " ON UPDATE CASCADE ON DELETE SET NULL",
            " ON DELETE SET DEFAULT",
            " ON DELETE RESTRICT",
            " DEFERRABLE INITIALLY DEFERRED",
            " ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED"
        );

    private string Index(string name)
    {
        string table = Pick("t0", "t1", "t2", "t3", "f0");
        string part() => random.Chance(500) ? Pick(Columns) : expressions.Draw(2, "a", "b");
        string where = random.Chance(300) ? $" WHERE {expressions.Draw(1, "a", "b")}" : "";
        return $"CREATE {Pick("", "", "UNIQUE ")}INDEX {Pick("", "IF NOT EXISTS ")}{name} ON "
            + $"{table}({part()}{Pick("", " DESC")}"
            + $"{(random.Chance(300) ? ", " + part() : "")}){where}";
    }

    private string View(string name) =>
        $"CREATE VIEW {Pick("", "IF NOT EXISTS ")}{name}{Pick("", "(a, b)")} AS SELECT "
        + $"{expressions.Draw(2, "a", "b")} AS a, b"
        + $" FROM {Pick("t0", "t1", "t2", "t3", "v1", "f0", "json_each('[1,2]')")}"
        + Pick("", " WHERE a > 1", " GROUP BY b", " LIMIT 3");

    private string Trigger(string name)
    {
        string table = Pick("t0", "t1", "t2", "t3");
        string what = Pick("INSERT", "UPDATE", "DELETE", "UPDATE OF a");
        string row = what == "DELETE" ? "old" : "new";
        string body = random.Next(0, 6) switch
        {
            0 => $"SELECT CASE WHEN {expressions.Draw(1, $"{row}.a")} THEN RAISE({Pick("ROLLBACK", "ABORT", "FAIL")}, "
                + $"'no') END",
            1 => $"SELECT RAISE(IGNORE) WHERE {row}.a={values.Small()}",
            2 => $"INSERT INTO f0(a, b) VALUES ({row}.a, {expressions.Draw(1, $"{row}.b")})",
            3 => $"UPDATE {Pick("t1", "t2")} SET b={expressions.Draw(2, $"{row}.a", "b")} WHERE a={row}.a",
            4 => $"DELETE FROM {Pick("t0", "t2")} WHERE a={row}.b",
            5 => $"INSERT OR {Pick("REPLACE", "IGNORE", "ABORT")} INTO t3(b, c) VALUES ({row}.a, changes())",
            _ => $"INSERT INTO t3(b) SELECT {expressions.Draw(2, $"{row}.a")}",
        };
        return random.Chance(150)
            ? $"CREATE TRIGGER {name} INSTEAD OF {what} ON v0 BEGIN {body}; END"
            : $"CREATE TRIGGER {Pick("", "IF NOT EXISTS ")}{name} {Pick("BEFORE", "AFTER", "AFTER", "")} {what} ON "
                + $"{table}"
                + $"{Pick("", " FOR EACH ROW")}{(random.Chance(200) ? $" WHEN {expressions.Draw(1, $"{row}.a")}" : "")}"
                + $" BEGIN {body}; END";
    }

    private string FullText(string name, bool isFive) =>
        $"CREATE VIRTUAL TABLE {Pick("", "", "IF NOT EXISTS ")}{name} USING "
        + (isFive ? $"fts5(a, b{Pick(Fts5Options)})" : $"fts{Pick("3", "4")}(a, b{Pick(Fts4Options)})");

    private string Pick(params ReadOnlySpan<string> choices) => choices[random.Next(0, choices.Length - 1)];
}
