using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Upgrades three machines that run an application from a released version, one at a time.</summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
public sealed class RunUpgradeTests : IAsyncDisposable
{
    // Release 0.2.0, whose databases the upgrade converts to another storage format.
    private const string BeforeTrees = "782ee02e";
    private const string Lost = "confirmed rows or uploads are missing";

    // Inserts consecutive rows, and appends one byte to a file outside the machines for each confirmed commit. With
    // a directory as its argument, it stores an upload there before each row.
    private const string Application = $"""
        import os, pathlib, sqlite3, sys, time
        db = sqlite3.connect('app.db', isolation_level=None)
        db.execute('PRAGMA journal_mode=WAL')
        db.execute('CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, text)')
        confirmed = open('../confirmed', 'ab', buffering=0)
        rows, = db.execute('SELECT count(*) FROM t').fetchone()
        if rows < os.path.getsize('../confirmed') or db.execute('PRAGMA integrity_check').fetchone() != ('ok',):
            open('../lost', 'w').close()
        directories = [pathlib.Path(name) for name in sys.argv[1:]]
        for upload in (directory / str(row) for directory in directories for row in range(rows)):
            if not upload.exists() or upload.read_text() != upload.name * 1000:
                open('../lost', 'w').close()
        while True:
            for directory in directories:
                directory.mkdir(exist_ok=True)
                (directory / str(rows)).write_text(str(rows) * 1000)
            rows += 1
            db.execute('INSERT INTO t(text) VALUES (hex(randomblob(500)))')
            confirmed.write(b'.')
            time.sleep(0.05)
        """;

    private readonly GraftNodes _directory = new();
    private readonly string[] _nodes = [.. Enumerable.Range(0, 3).Select(static _ => $"{FreePorts.Reserve()}")];
    private readonly ProgramMachine?[] _machines = new ProgramMachine?[3];
    private string[] _uploads = [];

    private long Confirmed => new FileInfo(_directory.PathOf("confirmed")) is { Exists: true } file ? file.Length : 0;

    public async ValueTask DisposeAsync()
    {
        foreach (ProgramMachine machine in _machines.OfType<ProgramMachine>())
        {
            await machine.DisposeAsync();
        }

        await _directory.DisposeAsync();
    }

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "released-cli-782ee02e")]
    public async Task No_commit_is_lost_and_a_downgrade_works_until_the_last_machine_is_upgraded()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        string old = Prepared.PathOf($"released-cli-{BeforeTrees}");
        string current = GraftCommand.Program;
        await StartClusterAsync(old);

        // Each machine is down while the other two commit, so each restarted machine has to catch up and vote.
        (int, string)[] steps = [(0, current), (1, current), (0, old), (2, current), (0, current)];
        foreach ((int at, string program) in steps)
        {
            await ReplaceAsync(at, program, whileDown: () => Assert.DoesNotContain([0, 1, 2], HasSwitched));
        }

        await UntilAsync(() => Array.TrueForAll([0, 1, 2], HasSwitched));
        await ReplaceAsync(2, old);

        // The old release must halt at the switch, instead of ignoring it and continuing with stale databases.
        await UntilAsync(() => _machines[2]!.Said.Contains("was written by a newer program", StringComparison.Ordinal));
        await ReplaceAsync(2, current);
        await ReplaceAsync(0, current);
        await ReplaceAsync(1, current);
        Assert.False(File.Exists(_directory.PathOf("lost")), Lost);
    }

    [Fact]
    [Trait("Needs", "released-cli")]
    public Task No_commit_or_upload_is_lost_in_an_upgrade_from_the_latest_release() =>
        UpgradeWithUploadsAsync(Settings.ReleasedCommit);

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "released-cli-ac1acd65")]
    public Task No_commit_or_upload_is_lost_in_an_upgrade_from_release_0_3_0() => UpgradeWithUploadsAsync("ac1acd65");

    private async Task UpgradeWithUploadsAsync(string commit)
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        string old = Prepared.PathOf($"released-cli-{commit}");
        string current = GraftCommand.Program;
        _uploads = ["media"];
        await StartClusterAsync(old);

        // The last three steps kill every machine, so the application checks the data again after the upgrade.
        (int, string)[] steps =
        [
            (0, current),
            (1, current),
            (0, old),
            (2, current),
            (0, current),
            (1, current),
            (2, current),
            (0, current),
        ];
        foreach ((int at, string program) in steps)
        {
            await ReplaceAsync(at, program);
        }

        Assert.False(File.Exists(_directory.PathOf("lost")), Lost);
    }

    private bool HasSwitched(int at) =>
        _directory.PathOf($"machine{at}/data/pages/g2") is var replica
        && File.Exists(Path.Join(replica, "store", "control"))
        && Directory.GetFiles(replica).Length == 0;

    // The application may commit while only two machines vote, and killing one of those would stop the cluster.
    private async Task StartClusterAsync(string program)
    {
        Array.ForEach([0, 1, 2], at => Start(at, program));
        await UntilAsync(() => Confirmed > 0);
        foreach (GroupId group in new GroupId[] { new(1), new(2) })
        {
            await using var client = new GraftClient(new() { Seeds = [NodeAddress.Parse(_nodes[0])], Group = group });
            await Poll.UntilAsync(
                () => client.DescribeAsync(HangLimit.Duration, _directory.Bound).AsTask(),
                static info =>
                    !info.IsChanging
                    && info.Membership.Members.ToArray().Count(static member => member.Role == MemberRole.Voter) == 3
            );
        }
    }

    private void Start(int at, string program)
    {
        string[] arguments =
        [
            "run",
            _nodes[at],
            "-c",
            string.Join(',', _nodes),
            "--data",
            "data",
            "--database",
            "app.db",
            .. _uploads.SelectMany(static directory => new[] { "--files", directory }),
        ];
        var machine = new ProgramMachine(
            Directory.CreateDirectory(_directory.PathOf($"machine{at}")).FullName,
            [.. arguments, "--", "python3", "-c", Application, .. _uploads]
        )
        {
            Program = program,
        };
        _machines[at] = machine;
        machine.Start();
    }

    private async Task ReplaceAsync(int at, string program, Action? whileDown = null)
    {
        await _machines[at]!.DisposeAsync();
        long before = Confirmed;
        await UntilAsync(() => Confirmed > before + 3);
        whileDown?.Invoke();
        Start(at, program);
    }

    private Task UntilAsync(Func<bool> condition) =>
        Poll.UntilAsync(condition, () => string.Join("\n---\n", _machines.Select(static machine => machine?.Said)));
}
