using Graft.Network;
using Graft.Run;
using Graft.Run.Files;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests a node of <c>graft run</c> whose databases can't be converted from the old page format.</summary>
[Trait("Tier", "All")]
public sealed class BlockedSwitchTests : IDisposable
{
    private const string Reason = "The name of the database '..' can't be used as a path";
    private const int PageSize = 4096;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-switch-");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_checks_report_the_reason_and_a_backup_has_the_data()
    {
        Prerequisite.RequireLinuxX64();
        Sqlite.DatabaseFile.Make(PathOf("source.db"), "CREATE TABLE t(x); INSERT INTO t VALUES (7)");
        byte[] database = await File.ReadAllBytesAsync(PathOf("source.db"), Token);
        await StoreUnderRules1Async(database, "app.db", "..");
        var program = new ProgramOptions
        {
            Command = ["site"],
            Databases = [new ProgramDatabase("app.db", PathOf("app.db"))],
            Machines = [],
            Supervisor = [],
            Home = PathOf("node"),
        };

        await using ProgramNode node = await ProgramNode.StartAsync(NewOptions(), program, Token);

        TestTerminal check = await Poll.UntilAsync(
            () => RunAsync(FailureCode.Findings, "status", "--check"),
            static each => each.Out.Contains("application-waiting", StringComparison.Ordinal)
        );
        Assert.Contains(Reason, check.Out, StringComparison.Ordinal);
        Assert.Contains(Reason, Words(await RunAsync(FailureCode.Findings, "doctor")), StringComparison.Ordinal);
        await RunAsync(0, "backup", PathOf("backup.db"), "--database", "app.db");
        Assert.Equal(database, await File.ReadAllBytesAsync(PathOf("backup.db"), Token));

        Task<TestTerminal> RunAsync(FailureCode code, params string[] typed) =>
            new TestTerminal().ExpectAsync((int)code, [.. typed, "-c", node.Server.Address.ToString()]);

        static string Words(TestTerminal terminal) =>
            string.Join(' ', terminal.Out.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
    }

    private string PathOf(string name) => Path.Join(_folder.FullName, name);

    private ServerOptions NewOptions() =>
        new()
        {
            DataDirectory = PathOf("node"),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };

    private async Task StoreUnderRules1Async(byte[] database, params string[] names)
    {
        var options = new PageOptions { Directory = ProgramNode.PagesIn(PathOf("node")) };
        await using var machine = new PageStateMachine(options, TimeProvider.System);
        var parts = new ServerParts { Machines = group => group == ProgramNode.Pages ? machine : null };
        await using GraftServer server = await GraftServer.StartAsync(NewOptions(), parts, Token);
        GraftGroup pages = await server.Node.CreateGroupAsync(ProgramNode.Pages, cancellation: Token);
        await pages.LeadAsync(Token);
        PageRun run = await new PageLog(new GroupPageWriter(pages), TimeProvider.System).BeginRunAsync(Token);
        uint[] numbers = [.. Enumerable.Range(1, database.Length / PageSize).Select(static page => (uint)page)];
        foreach (string name in names)
        {
            PageCommit commit = run.Begin(name, 1, PageSize, (uint)numbers.Length);
            Assert.Equal(PageOutcome.Done, await commit.SendAsync(numbers, database, isLast: true));
        }
    }
}
