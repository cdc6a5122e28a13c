using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// Runs unmodified third-party applications on three machines. Each has its own SQLite files, setup and sessions.
/// </summary>
[Trait("Tier", "All")]
[Trait("Tier", "Long")]
public sealed class ApplicationTests
{
    // Number of acknowledged writes to wait for before a machine is killed, and after each failover.
    private const int Some = 10;

    private const string Check = """
        import sqlite3, sys
        for file in sys.argv[1:]:
            print(sqlite3.connect(file).execute("PRAGMA integrity_check").fetchone()[0])
        """;

    [Fact]
    [Trait("Needs", "mediawiki")]
    public Task MediaWiki_keeps_acknowledged_writes_when_its_machine_dies() => AssertNothingLostAsync(new MediaWiki());

    [Fact]
    [Trait("Needs", "mediawiki")]
    public Task MediaWiki_installs_itself_and_keeps_its_uploads() => AssertNothingLostAsync(new MediaWikiUploads());

    [Fact]
    [Trait("Needs", "identity")]
    public Task Users_of_an_Identity_site_stay_logged_in() => AssertNothingLostAsync(new IdentitySite());

    [Fact]
    [Trait("Needs", "gitea")]
    public Task Gitea_keeps_acknowledged_writes_on_failover() => AssertNothingLostAsync(new Gitea());

    [Fact]
    [Trait("Needs", "wagtail")]
    public Task Wagtail_keeps_acknowledged_writes_on_failover() => AssertNothingLostAsync(new Wagtail());

    private static async Task AssertNothingLostAsync(IApplication application)
    {
        Prerequisite.RequireLinuxX64();
        using CancellationTokenSource bound = HangLimit.Start();
        await using var machines = new ProgramMachines(application);
        using HttpClient browser = AnyMachine.Browse(machines.Ports);
        try
        {
            await ProgramMachines.WaitAsync(browser, bound.Token);
            await application.LogInAsync(browser, bound.Token);
            await using var users = new Users(application, browser, bound.Token);
            await users.WaitAsync(Some, bound.Token);

            // The machine killed first is needed for a quorum after the second kill.
            for (int kill = 0; kill < 2; kill++)
            {
                ProgramMachine killed = await machines.KillLeaderAsync(bound.Token);
                await users.WaitAsync(Some, bound.Token);
                killed.Start();
            }

            await users.StopAsync();
            string found = await application.ListAsync(browser, bound.Token);
            Assert.DoesNotContain(users.Confirmed, name => !found.Contains(name, StringComparison.Ordinal));
            (_, string checks) = await machines.ExecuteAsync(
                ["python3", "-c", Check, .. application.Databases],
                bound.Token
            );
            Assert.Equal(application.Databases.Select(static _ => "ok"), checks.TrimEnd().Split('\n'));
        }
        catch
        {
            TestContext.Current.TestOutputHelper?.WriteLine(machines.Said);
            throw;
        }
    }
}
