using System.Text;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Generates users, teams and a join table, undoes up to two mistakes in turn, and checks who owns each member row.
/// </summary>
/// <remarks>
/// A member row stores nothing that identifies it, and its role is one of two values, so a newer row often equals an
/// older one. Only the model knows its identity: the names of its user and its team.
/// </remarks>
[Trait("Tier", "All")]
public sealed class UndoOwnershipPropertyTests
{
    private const string Members = "SELECT u.name||' in '||t.name, m.role FROM m JOIN u ON u.id=m.u JOIN t ON t.id=m.t";

    [Theory]
    [InlineData(UndoEvidence.None)]
    [InlineData(UndoEvidence.Hooks)]
    [InlineData(UndoEvidence.Replay)]
    public void No_row_changes_its_owner_or_gets_the_values_of_another_owner(UndoEvidence evidence)
    {
        int count = UndoPropertyTests.Setting("GRAFT_UNDO_CASES")
            ?? TestTier.Size(evidence == UndoEvidence.Replay ? 6 : 15, all: 25, soak: 250);
        int first = UndoPropertyTests.Setting("GRAFT_UNDO_SEED") ?? 1;

        string[] findings =
        [
            .. Enumerable.Range(first, count).Select(seed => Run(seed, evidence)).OfType<string>().Take(4),
        ];

        Assert.True(findings.Length == 0, string.Join("\n\n", findings));
    }

    [Theory]
    [InlineData(UndoEvidence.Hooks)]
    [InlineData(UndoEvidence.Replay)]
    public void The_log_tells_apart_parents_with_equal_values(UndoEvidence evidence)
    {
        int count = UndoPropertyTests.Setting("GRAFT_UNDO_CASES")
            ?? TestTier.Size(evidence == UndoEvidence.Replay ? 6 : 15, all: 25, soak: 250);

        string[] findings =
        [
            .. Enumerable.Range(1, count).Select(seed => RunWithTwins(seed, evidence)).OfType<string>().Take(4),
        ];

        Assert.True(findings.Length == 0, string.Join("\n\n", findings));
        Assert.Contains(Enumerable.Range(1, 50), static seed => RunWithTwins(seed, UndoEvidence.None) is not null);
    }

    [Fact]
    public void A_row_of_a_newer_owner_does_not_count_as_already_restored() => Assert.Null(Run(531));

    // Users differ only in a flag that later writes change. Each
    // member row of an original user must be restored exactly if that user still exists.
    private static string? RunWithTwins(int seed, UndoEvidence evidence)
    {
        var random = new Random(seed);
        using var files = new UndoFiles(evidence, seed);
        var log = new StringBuilder();
        Write(
            $"CREATE TABLE u(id INTEGER PRIMARY KEY{(random.Next(3) == 0 ? " AUTOINCREMENT" : "")}, kind DEFAULT 0);"
                + "CREATE TABLE m(u REFERENCES u ON DELETE CASCADE, role); "
                + "INSERT INTO u(kind) VALUES (0), (0), (0), (0);"
                + "INSERT INTO m SELECT id, 'old' FROM u"
        );
        HashSet<int> originals = [1, 2, 3, 4];
        bool deletes = random.Next(2) == 0;
        files.Mistake(() => Write(deletes ? "DELETE FROM m" : "UPDATE m SET role='new'"));
        for (int count = random.Next(8); count > 0; count--)
        {
            (int id, int operation) = (random.Next(1, 5), random.Next(6));
            Write(
                operation switch
                {
                    0 => $"DELETE FROM u WHERE id>={id}",
                    1 => $"REPLACE INTO u(id) VALUES ({id})",
                    2 or 3 => "INSERT INTO u DEFAULT VALUES; INSERT INTO m VALUES (last_insert_rowid(), 'new')",
                    _ => $"UPDATE u SET kind=kind+1 WHERE id>={id}",
                }
            );
            originals.RemoveWhere(each => operation == 0 ? each >= id : operation == 1 && each == id);
        }

        UndoPlan plan = files.Plan();
        string? error = files.TryWrite(files.Script);
        string owners = string.Join(
            ' ',
            files.Query("SELECT u FROM m WHERE role='old' ORDER BY u").Select(static r => r[0])
        );
        return error is null && owners == string.Join(' ', originals.Order()) && plan.SkippedRows == 4 - originals.Count
            ? null
            : $"seed {seed}: restored [{owners}], skipped {plan.SkippedRows} {error}\n{log}";

        void Write(string sql)
        {
            log.Append(sql).Append(";\n");
            Assert.Null(files.TryWrite(Encoding.UTF8.GetBytes(sql)));
        }
    }

    private static string? Run(int seed, UndoEvidence evidence = UndoEvidence.None)
    {
        using var files = new UndoFiles(evidence, seed);
        var history = new History(new Random(seed), files, evidence != UndoEvidence.None);
        try
        {
            history.Run();
            return null;
        }
        catch (Exception failure) when (failure is Xunit.Sdk.XunitException or DatabaseFileException or SqliteException)
        {
            return $"seed {seed}: {failure.Message}\n{history.Log}";
        }
    }

    private sealed class History(Random random, UndoFiles files, bool isObserved)
    {
        private int _names;
        private bool _onlyInserts;

        internal StringBuilder Log { get; } = new();

        internal void Run()
        {
            const string Cascade = "ON DELETE CASCADE";
            foreach (string table in (string[])["u", "t"])
            {
                Write(
                    $"CREATE TABLE {table}(id INTEGER PRIMARY KEY{Pick("", "", " AUTOINCREMENT")}, "
                        + $"name TEXT{Pick("", " UNIQUE")}, kind DEFAULT 0); {Add(table)}; {Add(table)}; {Add(table)}"
                );
            }

            Write(
                $"CREATE TABLE m(u REFERENCES u {Cascade}, t REFERENCES t {Cascade}, role, PRIMARY KEY (u, t))"
                    + $"{Pick("", " WITHOUT ROWID")}; INSERT INTO m SELECT u.id, t.id, (u.id+t.id)%2 FROM u, t"
            );
            _onlyInserts = random.Next(4) == 0;
            var mistakes =
                new Stack<(ulong Entry, Dictionary<string, string> Before, Dictionary<string, string> After)>();
            for (int count = random.Next(1, 3); mistakes.Count < count; )
            {
                Dictionary<string, string> before = Read();
                ulong entry = files.NextEntry;
                Log.Append("-- mistake\n");
                files.Mistake(() => Write(Mistake()), entry);
                mistakes.Push((entry, before, Read()));
                WriteSome(random.Next(5));
            }

            foreach ((ulong entry, Dictionary<string, string> before, Dictionary<string, string> after) in mistakes)
            {
                Undo(entry, before, after);
            }
        }

        private void Undo(ulong entry, Dictionary<string, string> before, Dictionary<string, string> after)
        {
            Log.Append("-- plan\n");
            UndoPlan plan = files.Plan(entry);
            Dictionary<string, string> planned = Read();
            int races = Math.Max(0, random.Next(-3, 3));
            WriteSome(races);
            Dictionary<string, string> live = Read();
            if (files.TryWrite(files.Script) is { } error)
            {
                Assert.True(races > 0, error);
                plan = files.Plan(entry);
                Assert.Null(files.TryWrite(files.Script));
            }

            Log.Append("-- undone\n");
            files.RecordOutcome(plan);
            Dictionary<string, string> result = Read();
            foreach (string member in before.Keys.Union(live.Keys).Union(result.Keys))
            {
                (string? old, string? written) = (before.GetValueOrDefault(member), after.GetValueOrDefault(member));
                (string? now, string? final) = (live.GetValueOrDefault(member), result.GetValueOrDefault(member));
                bool mayRestore = old is not null && old != written && now == written;
                Assert.True(final == now || (mayRestore && final == old), $"{member}: {now} became {final}");

                // A row that had its old values in the plan, and lost them afterwards, is a later write.
                bool wasRestored = planned.GetValueOrDefault(member) == old;
                Assert.True(
                    !mayRestore || wasRestored || final == old || !plan.IsComplete,
                    $"{member} is neither restored nor named"
                );
            }

            string reasons = string.Join("; ", plan.Tables.SelectMany(static table => table.Skipped));
            Assert.True(plan.IsComplete || !_onlyInserts, $"needlessly skipped: {reasons}");
        }

        private string Mistake()
        {
            string table = Pick("u", "t");
            return random.Next(_onlyInserts ? 2 : 5) switch
            {
                0 => $"DELETE FROM {table} WHERE id>{random.Next(3)}",
                1 => $"DELETE FROM m WHERE {Pick("1", "role=1", "u=3")}",
                2 or 3 => $"UPDATE m SET role={random.Next(2)}",

                // Without the log, replacing a single row that has no children can't be told from updating it.
                _ when !isObserved && files.Query($"SELECT 1 FROM {table}").Count < 2 => "SELECT 1",
                _ => $"DELETE FROM {table}; {Add(table)}",
            };
        }

        private void WriteSome(int count)
        {
            for (; count > 0; count--)
            {
                string table = Pick("u", "t");
                string other = table == "u" ? "t" : "u";
                string join =
                    $"INSERT INTO m({table}, {other}, role) SELECT (SELECT max(id) FROM {table}), id, "
                    + $"{random.Next(2)} FROM {other}";
                Write(
                    random.Next(_onlyInserts ? 2 : 5) switch
                    {
                        0 => Add(table),
                        1 => $"{Add(table)}; {join}",
                        2 => $"DELETE FROM {table} WHERE id>{random.Next(3)}; {Add(table)}; {join}",
                        3 => $"UPDATE {table} SET kind=1-kind WHERE id={random.Next(1, 4)}",
                        _ => $"UPDATE m SET role=1-role WHERE {table}={random.Next(1, 4)}",
                    }
                );
            }
        }

        private string Add(string table) => $"INSERT INTO {table}(name) VALUES ('{table}{++_names}')";

        private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

        private Dictionary<string, string> Read() =>
            files.Query(Members).ToDictionary(static row => row[0], static row => row[1], StringComparer.Ordinal);

        private void Write(string sql)
        {
            Log.Append(sql).Append(";\n");
            Assert.Null(files.TryWrite(Encoding.UTF8.GetBytes(sql)));
        }
    }
}
