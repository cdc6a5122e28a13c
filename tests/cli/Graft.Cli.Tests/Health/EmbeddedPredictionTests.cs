using Graft.Consensus;
using Graft.Network;
using Graft.Server.Tests;
using Graft.Sqlite;
using Graft.Testing;
using Graft.Tests;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Graft.Cli.Tests;

/// <summary>Tests the health and the audit events of a node that an application embeds.</summary>
public sealed class EmbeddedPredictionTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("graft-faults-");
    private readonly KeptLog _log = new();

    public EmbeddedPredictionTests()
    {
        File.WriteAllText(PathOf("secret"), Credential.NewToken().Text);
        File.Copy(PathOf("secret"), PathOf("client-secret"));
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _log.Dispose();
        _root.Delete(recursive: true);
    }

    [Theory]
    [InlineData("secret", "secret-file", false)]
    [InlineData("data/lock", "state-files", true)]
    public async Task The_health_check_and_the_command_predict_a_restart(string deleted, string condition, bool works)
    {
        await using (GraftNode node = await StartAsync("data"))
        {
            var readiness = new GraftReadiness([new HostedNode { Node = node }]);

            File.Delete(PathOf(deleted));
            Assert.SkipWhen(
                Prerequisite.IsWine && File.Exists(PathOf(deleted)),
                "Wine keeps the name of a deleted file until the file is closed."
            );

            await Poll.UntilAsync(async () =>
            {
                var terminal = new TestTerminal();
                int code = await terminal.RunAsync(
                    "status",
                    "--check",
                    "--json",
                    "-c",
                    $"{node.Address}",
                    "--secret-file",
                    PathOf("client-secret")
                );
                await node.Health.SampleAsync();
                HealthCheckResult result = await readiness.CheckHealthAsync(new(), Cancellation);
                return code == (works ? 0 : 8)
                    && terminal.Out.Contains(condition, StringComparison.Ordinal)
                    && result.Data.Keys.Any(key => key.Contains(condition, StringComparison.Ordinal));
            });
        }

        Assert.Equal(
            works,
            await Record.ExceptionAsync(async () => await (await StartAsync("data")).DisposeAsync()) is null
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_write_that_blocks_another_is_reported_until_it_is_canceled()
    {
        const string Endless = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
        var machine = new SqliteStateMachine(new SqliteOptions { Directory = PathOf("sqlite") });
        await using GraftNode node = await StartAsync("data", machine);
        var database = new SqliteDatabase(node.Group(), machine);
        await WriteAsync("CREATE TABLE t(a)");

        Task endless = WriteAsync(Endless);
        await Poll.UntilAsync(() =>
            database.ListActivity().Any(static each => each.Sql.EndsWith(Endless, StringComparison.Ordinal))
        );
        Task waiting = WriteAsync("INSERT INTO t VALUES (1)");

        HealthSample sample = await Poll.UntilAsync(
            () => node.Health.SampleAsync(),
            static found => found.Health.Fails(StateRules.Blocked)
        );
        Assert.False(sample.Health.CanWrite || waiting.IsCompleted);
        Assert.True(database.Cancel(sample.Health.Facts.Vitals[0].BlockingWork));
        await Record.ExceptionAsync(() => endless);
        await waiting;
        await Poll.UntilAsync(() => node.Health.SampleAsync(), static found => found.Health.CanWrite);

        async Task WriteAsync(string sql) =>
            await database.ExecuteAsync(
                new SqlRequest([new SqlStatement(sql)]) { TimeLimit = TimeSpan.FromHours(1) },
                new WriteOptions { Timeout = HangLimit.Duration },
                Cancellation
            );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Membership_changes_and_a_restore_are_audited_once()
    {
        await using (GraftNode node = await StartAsync("data"))
        {
            await using FileStream backup = File.Create(PathOf("backup"));
            await node.BackupAsync(backup, allowStale: false, Cancellation);
            var removal = new MembersRequest(MembershipChange.None.Remove(node.Id));
            await Assert.ThrowsAnyAsync<GraftException>(() =>
                node.Group().Roster.ChangeAsync(removal, default, Cancellation)
            );
            await Assert.ThrowsAnyAsync<GraftException>(() => node.ChangeMembersAsync(removal, default, Cancellation));
            await Assert.ThrowsAnyAsync<GraftException>(() => node.LeaveAsync(HangLimit.Duration));
            await _log.ExpectAsync(1501, "leave the cluster");
        }

        GraftBackup.Restore(PathOf("backup"), PathOf("restored"));
        await using GraftNode restored = await StartAsync("restored");

        await _log.ExpectAsync(1501, "restored backup");
        Assert.Equal(
            ["write", "change", "change", "leave", "start"],
            _log.Lines.Where(static line => line.Id == 1501).Select(static line => line.Text.Split(' ')[1])
        );
    }

    private string PathOf(string name) => Path.Join(_root.FullName, name);

    private Task<GraftNode> StartAsync(string directory, IStateMachine? machine = null) =>
        GraftNode.StartAsync(
            new NodeOptions
            {
                DataDirectory = PathOf(directory),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                SecretFile = PathOf("secret"),
                SegmentBytes = 5 << 20,
                LogCacheBytes = 9 << 20,
                DefaultTimeout = TimeSpan.FromMinutes(4),
                Logger = _log,
            },
            () => machine ?? new TestMachine(),
            Cancellation
        );
}
