using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>Generates statements that read and write rows, including statements with errors at any position.</summary>
internal sealed class StatementDraws(SeededRandom random, ValueDraws values, ExpressionDraws expressions)
{
    private static readonly string[] Conflicts =
    [
        "",
        "",
        "",
        "",
        " OR ROLLBACK",
        " OR ABORT",
        " OR FAIL",
        " OR IGNORE",
        " OR REPLACE",
    ];

    private static readonly string[] Found =
    [
        "rowid, a, b",
        "snippet(f0)",
        "highlight(f0,0,'<','>')",
        "bm25(f0)",
        "offsets(f1)",
        "hex(matchinfo(f1))",
    ];

    private static readonly string[] Settings =
    [
        "merge",
        "pgsz",
        "automerge",
        "crisismerge",
        "usermerge",
        "hashsize",
        "rank",
        "secure-delete",
    ];

    private static readonly string[] Commands =
    [
        "optimize",
        "rebuild",
        "integrity-check",
        "delete-all",
        "merge=2,2",
        "nonsense",
        "automerge=8",
        "merge=2,2'), ('nonsense",
    ];

    /// <summary>Generates a statement that may write.</summary>
    internal string Write() =>
        random.Next(0, 19) switch
        {
            <= 4 => $"{With()}INSERT{Pick(Conflicts)} INTO {Table()}{Rows()}{Returning()}",
            5 => $"INSERT{Pick(Conflicts)} INTO {Table()}(a, b) SELECT {Value()}, {Value()} FROM "
                + $"{Series()}{Returning()}",
            6 => $"INSERT INTO {Table()}(a, b) VALUES ({values.Small()}, {Value()}) ON "
                + $"CONFLICT{Pick("", "(a)", "(a, b)", "(b) WHERE b > 1")}"
                + Pick(
                    " DO NOTHING",
                    $" DO UPDATE SET b={expressions.Draw(2, "excluded.b", "a")}{Where()}",
                    " DO UPDATE SET a=excluded.a+1"
                )
                + Returning(),
            7 or 8 or 9 => $"{With()}UPDATE{Pick(Conflicts)} {Table()} SET "
                + $"{Pick("a", "b", "c")}={expressions.Draw(2, "a", "b")}{Where()}{Returning()}",
            10 => $"UPDATE {Table()} SET (a, b)=({Value()}, {Value()}){Where()}",
            11 => $"UPDATE{Pick(Conflicts)} {Table()} SET b=x.b FROM {Table()} AS x WHERE {Condition()}",
            12 => $"{With()}DELETE FROM {Table()}{Where()}{Returning()}",
            13 => $"REPLACE INTO {Table()}{Rows()}",
            14 => FullText(),
            15 => Tree(),
            16 => $"INSERT{Pick(Conflicts)} INTO {Table()} DEFAULT VALUES{Returning()}",
            17 => $"INSERT INTO v0(a, b) VALUES ({values.Small()}, {Value()})",
            18 => Pragma(),
            _ => Read(),
        };

    /// <summary>Generates a read-only statement.</summary>
    internal string Read() =>
        random.Next(0, 13) switch
        {
            <= 3 => $"SELECT {Value()}, {Value()}, {Value()}",
            4 or 5 => $"{With()}SELECT {expressions.Draw(3, "a", "b")} FROM {Source()}{Where()}{Order()}",
            6 or 7 => $"SELECT {expressions.Aggregate("a", "b")}, {expressions.Aggregate("b")} FROM "
                + $"{Source()}{Where()}{Group()}",
            8 => $"SELECT {expressions.Aggregate("a", "b")} FROM (SELECT {values.Literal()} AS a, "
                + $"{values.Literal()} AS b "
                + $"UNION ALL SELECT {values.Literal()}, 1)",
            9 =>
                $"SELECT * FROM {Source()} AS x {Pick("JOIN", "LEFT JOIN", "FULL JOIN", "NATURAL JOIN", "RIGHT JOIN")} "
                    + $"{Source()} AS y{Order()}",
            10 => $"SELECT {expressions.Draw(2, "value", "key")} FROM "
                + $"{Pick("json_each", "json_tree")}({values.Literal()}{Pick("", $", {values.Literal()}")})",
            11 => $"SELECT a FROM {Source()} {Pick("UNION", "INTERSECT", "EXCEPT", "UNION ALL")} SELECT "
                + $"{Value()}{Pick("", " ORDER BY 1 LIMIT 3")}",
            12 => $"SELECT {Pick(Found)}"
                + $" FROM {Pick("f0", "f1")} WHERE {Pick("f0", "f1", "a")} MATCH {values.Literal()} ORDER BY rowid",
            _ => $"VALUES ({Value()}), ({Value()})",
        };

    private string Rows()
    {
        string[] columns = Pick(
                "",
                "(a)",
                "(a, b)",
                "(a, b)",
                "(a, b)",
                "(a, b, c)",
                "(b, a)",
                "(rowid, b)",
                "(a, missing)"
            )
            .Trim('(', ')')
            .Split(", ", StringSplitOptions.RemoveEmptyEntries);
        int count = columns.Length == 0 ? random.Next(1, 4) : columns.Length;
        string value() => random.Chance(400) ? values.Small() : Value();
        string row() => $"({string.Join(", ", Enumerable.Range(0, count).Select(_ => value()))})";
        string rows = string.Join(", ", Enumerable.Range(0, random.Next(1, 4)).Select(_ => row()));
        return $"{(columns.Length == 0 ? "" : $"({string.Join(", ", columns)})")} VALUES {rows}";
    }

    private string Value() => expressions.Draw(2);

    private string With() =>
        !random.Chance(80)
            ? ""
            : $"WITH {Pick("", "RECURSIVE ")}w(a, b) AS {Pick("", "MATERIALIZED ", "NOT MATERIALIZED ")}(SELECT "
                + $"{Value()}, 1"
                + $"{Pick("", " UNION SELECT a, b + 1 FROM w WHERE b < 20")}) ";

    private string Series() =>
        $"(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {random.Next(1, 80)}) SELECT i "
        + $"FROM n)";

    private string Where() => random.Chance(600) ? $" WHERE {Condition()}" : "";

    private string Condition() => random.Chance(400) ? $"a={values.Small()}" : expressions.Draw(2, "a", "b");

    private string Order() =>
        random.Chance(400)
            ? $" ORDER BY " + $"{expressions.Draw(1, "a", "b", "1")}{Pick("", " DESC", " NULLS LAST")} LIMIT 5"
            : "";

    private string Group() =>
        random.Chance(300) ? $" GROUP BY " + $"{expressions.Draw(1, "a", "b")}{Pick("", " HAVING count(*) > 1")}" : "";

    private string Returning() =>
        random.Chance(200) ? $" RETURNING {Pick("*", "a", expressions.Draw(2, "a", "b"))}" : "";

    private string Table() => Pick("t0", "t0", "t1", "t1", "t2", "t2", "t3", "t3", "t4", "f0", "f1", "r0", "v0");

    private string Source() =>
        Pick("t0", "t1", "t2", "t3", "t4", "f0", "f1", "r0", "v0", "v1", "w", "(SELECT 1 AS a, 'x' AS b)");

    private string FullText() =>
        random.Next(0, 5) switch
        {
            0 or 1 => $"INSERT INTO {Pick("f0", "f1")}(a, b) VALUES ({values.Literal()}, 'one two three')",
            2 => $"INSERT INTO {Pick("f0(f0)", "f1(f1)")} VALUES " + $"('{Pick(Commands)}')",
            3 => $"INSERT INTO f0(f0, rank) VALUES " + $"('{Pick(Settings)}', {values.Literal()})",
            4 => $"INSERT INTO f0(f0, rowid, a, b) VALUES ('delete', {values.Small()}, {values.Literal()}, 'one')",
            _ => $"UPDATE {Pick("f0", "f1")} SET a={values.Literal()} WHERE rowid={values.Small()}",
        };

    private string Tree() =>
        $"INSERT{Pick(Conflicts)} INTO r0(id, a, b) VALUES ({values.Small()}, {Pick("1", "0", values.Literal())}, "
        + $"{Pick("2", "9", values.Literal())})";

    private string Pragma() =>
        Pick(
            "PRAGMA user_version=7",
            "PRAGMA defer_foreign_keys=ON",
            "PRAGMA table_info(t0)",
            "PRAGMA foreign_key_check",
            "PRAGMA application_id=1",
            "PRAGMA index_list(t1)",
            "PRAGMA index_xinfo(i0)",
            "PRAGMA table_xinfo(t2)",
            "PRAGMA foreign_key_list(t0)"
        );

    private string Pick(params ReadOnlySpan<string> choices) => choices[random.Next(0, choices.Length - 1)];
}
