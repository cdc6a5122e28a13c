using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>
/// Every interface stores what plain SQLite stores for the same generated scripts, under that interface's
/// <see cref="ErrorRule"/>. A new interface or driver belongs in <see cref="Interfaces"/>.
/// </summary>
public sealed partial class InterfaceTests(InterfaceTests.Node node) : IClassFixture<InterfaceTests.Node>
{
    private const string Named = "shop";

    // More statements than an import sends in one batch.
    private static readonly ScriptStatement[] Padding =
    [
        .. Enumerable.Repeat(new ScriptStatement("DELETE FROM t WHERE 0"), 2001),
    ];

    private static readonly Dictionary<string, (ErrorRule Rule, Send Send)> Interfaces = new(StringComparer.Ordinal)
    {
        ["HTTP execute"] = (ErrorRule.StopInTransaction, static (to, script) =>
            to.SendJsonAsync("db/execute", JsonOf(script))
        ),
        ["HTTP request"] = (ErrorRule.StopInTransaction, static (to, script) =>
            to.SendJsonAsync("db/request", JsonOf(script))
        ),
        ["HTTP string"] = (ErrorRule.Stop, static (to, script) => to.SendJsonAsync("db/execute", StringOf(script))),
        ["HTTP plain text"] = (ErrorRule.Stop, static (to, script) => to.SendTextAsync("db/execute", TextOf(script))),
        ["Hrana statements"] = (ErrorRule.Continue, static (to, script) => to.SendHranaStatementsAsync(script)),
        ["Hrana batch"] = (ErrorRule.Continue, static (to, script) => to.SendHranaBatchAsync(script)),
        ["Hrana sequence"] = (ErrorRule.Stop, static (to, script) => to.SendHranaSequenceAsync(TextOf(script))),
        ["ADO.NET"] = (ErrorRule.Continue, static (to, script) => to.SendAdoNetAsync(script)),
        ["Python execute"] = (ErrorRule.Continue, static (to, script) => to.SendPythonAsync(JsonOf(script))),
        ["Python executescript"] = (ErrorRule.Stop, static (to, script) => to.SendPythonAsync(StringOf(script))),
        ["Go statements"] = (ErrorRule.Continue, static (to, script) => to.SendGoAsync(JsonOf(script))),
        ["Go script"] = (ErrorRule.Stop, static (to, script) => to.SendGoAsync(StringOf(script))),
        ["graft command"] = (ErrorRule.UndoAll, static (to, script) =>
            to.RunCommandAsync(new() { Input = TextOf(script) }, "command", "-")
        ),
        ["graft sql"] = (ErrorRule.Stop, static (to, script) =>
            to.RunCommandAsync(new() { Input = TextOf(script) }, "sql")
        ),
        ["graft sql with .bail off"] = (ErrorRule.Continue, static (to, script) =>
            to.RunCommandAsync(new() { Input = $".bail off\n{TextOf(script)}" }, "sql")
        ),
    };

    private delegate Task<bool> Send(ScriptSender sender, List<ScriptStatement> script);

    // Like the drivers' own tests, these need Python 3.10 or Go, which the default tier doesn't require.
    public static TheoryData<string> Names =>
        [.. Interfaces.Keys.Where(static name => TestTier.IsAll || name.Split(' ')[0] is not ("Python" or "Go"))];

    [Theory]
    [MemberData(nameof(Names))]
    public Task A_script_stores_what_SQLite_stores(string name) =>
        CompareAsync(TestTier.Size(4, 16, 400), async (sender, script) =>
            (ScriptEffect.OnSqlite(script, Interfaces[name].Rule), await Interfaces[name].Send(sender, script))
        );

    [Fact]
    public Task An_interactive_HTTP_transaction_stays_open_after_an_error() =>
        CompareAsync(TestTier.Size(4, 16, 400), static async (sender, script) =>
        {
            script.RemoveAll(static each => each.Sql is "COMMIT" or "END" or "ROLLBACK" || IsBegin(each));
            return (
                ScriptEffect.OnSqlite([new("BEGIN"), .. script, new("COMMIT")], ErrorRule.Continue),
                await sender.SendInTransactionAsync(script)
            );
        });

    [Fact]
    public Task A_small_import_is_atomic() =>
        CompareAsync(TestTier.Size(4, 16, 400), async (sender, script) =>
            (ScriptEffect.OnSqlite(script, ErrorRule.UndoAll), await ImportAsync(sender, script, new TestTerminal()))
        );

    [Fact]
    [Trait("Tier", "All")]
    public Task A_large_import_stores_whole_transactions_and_reports_where_it_stopped() =>
        CompareAsync(TestTier.Size(8, 16, 400), async (sender, script) =>
        {
            // A batch must end in each transaction, after its first write, unless the import keeps it together.
            script =
            [
                .. script.SelectMany(
                    (each, at) => at > 0 && IsBegin(script[at - 1]) ? [each, .. Padding] : new[] { each }
                ),
            ];
            var terminal = new TestTerminal();
            bool hasFailed = await ImportAsync(sender, script, terminal);

            ScriptEffect expected = ScriptEffect.OnSqlite(script, ErrorRule.UndoAll);
            if (NextLine().Match(terminal.Talk) is { Success: true } next)
            {
                int line = int.Parse(
                    next.Groups["line"].Value,
                    NumberStyles.AllowThousands,
                    CultureInfo.InvariantCulture
                );
                ScriptEffect stored = ScriptEffect.OnSqlite(Before(line, script), ErrorRule.Stop);
                Assert.False(stored.HasFailed);
                expected = expected with { Contents = stored.Contents };
            }

            return (expected, hasFailed);
        });

    [Fact]
    public async Task HTTP_returns_dates_as_they_are_stored()
    {
        using var sender = new ScriptSender(node.Server.Peer, Named);
        await ResetAsync(sender);

        JsonArray rows = await sender.QueryAsync("SELECT d FROM t ORDER BY id");

        Assert.Equal("""[["2026-01-02 03:04:05"],[20260102],[null]]""", rows.ToJsonString());
    }

    private static bool IsBegin(ScriptStatement statement) =>
        statement.Sql.StartsWith("BEGIN", StringComparison.OrdinalIgnoreCase);

    private static string TextOf(IEnumerable<ScriptStatement> script) => ScriptStatement.TextOf(script);

    private static JsonArray StringOf(List<ScriptStatement> script) => [JsonValue.Create(TextOf(script))];

    private static JsonArray JsonOf(List<ScriptStatement> script) => [.. script.Select(static each => each.ToJson())];

    private static IEnumerable<ScriptStatement> Before(int line, List<ScriptStatement> script) =>
        script.TakeWhile(each => (line -= each.Text.Count(static letter => letter == '\n') + 1) > 0);

    private static async Task ResetAsync(ScriptSender sender) =>
        Assert.False(await sender.SendTextAsync("db/execute", ScriptGenerator.Reset));

    [GeneratedRegex(@"next statement is on line (?<line>[\d,]*\d)", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex NextLine();

    private async Task<bool> ImportAsync(ScriptSender sender, List<ScriptStatement> script, TestTerminal terminal)
    {
        string file = node.Server.PathOf("script.sql");
        await File.WriteAllTextAsync(file, TextOf(script), TestContext.Current.CancellationToken);
        return await sender.RunCommandAsync(terminal, "import", file);
    }

    private async Task CompareAsync(
        int seeds,
        Func<ScriptSender, List<ScriptStatement>, Task<(ScriptEffect Expected, bool HasFailed)>> run
    )
    {
        foreach (int seed in Enumerable.Range(1, seeds))
        {
            using var sender = new ScriptSender(node.Server.Peer, seed % 3 == 0 ? "default" : Named);
            List<ScriptStatement> script = new ScriptGenerator(seed).Generate();
            await ResetAsync(sender);

            (ScriptEffect expected, bool hasFailed) = await run(sender, script);

            var actual = new ScriptEffect(hasFailed, $"{(await sender.QueryAsync(ScriptEffect.ContentsQuery))[0]![0]}");
            Assert.True(expected == actual, $"Seed {seed}:\n{TextOf(script)}\nSQLite: {expected}\n\nGraft: {actual}");
        }
    }

    /// <summary>A node with a named database.</summary>
    public sealed class Node : IAsyncLifetime
    {
        internal ArchivedServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Server = await ArchivedServer.StartAsync(replication: Sqlite.ReplicationMode.Effects);
            await new TestTerminal().ExpectAsync(0, "database", "create", Named, "-c", Server.Peer);
        }

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
