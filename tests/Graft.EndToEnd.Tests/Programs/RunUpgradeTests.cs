using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Upgrades three machines from the latest release, one at a time, while their application writes.</summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
public sealed class RunUpgradeTests : IAsyncDisposable
{
    // Inserts consecutive rows, and appends one byte to a file outside the machines for each confirmed commit. It
    // stores an upload before each row, and checks all rows and uploads at each start.
    private const string Application = """
        import os, pathlib, sqlite3, time
        db = sqlite3.connect('app.db', isolation_level=None)
        db.execute('PRAGMA journal_mode=WAL')
        db.execute('CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, text)')
        confirmed = open('../confirmed', 'ab', buffering=0)
        rows, = db.execute('SELECT count(*) FROM t').fetchone()
        if rows < os.path.getsize('../confirmed') or db.execute('PRAGMA integrity_check').fetchone() != ('ok',):
            open('../lost', 'w').close()
        directory = pathlib.Path('media')
        for upload in (directory / str(row) for row in range(rows)):
            if not upload.exists() or upload.read_text() != upload.name * 1000:
                open('../lost', 'w').close()
        while True:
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
    [Trait("Needs", "released-cli")]
    public async Task No_commit_or_upload_is_lost_in_a_rollback_or_in_a_rolling_upgrade()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        string old = Prepared.PathOf($"released-cli-{Settings.ReleasedCommit}");
        string current = GraftCommand.Program;
        await StartClusterAsync(old);

        // The other two machines must commit while one is down. So the application runs on the new release in the third
        // step, and on the old one again in the fifth.
        (int, string)[] rollback = [(0, current), (1, current), (2, old), (0, old), (1, old)];

        // The second round kills every machine, so the application checks the data again after the upgrade.
        (int, string)[] upgrade = [(0, current), (1, current), (2, current)];
        foreach ((int at, string program) in rollback.Concat(upgrade).Concat(upgrade))
        {
            await ReplaceAsync(at, program);
        }

        Assert.False(File.Exists(_directory.PathOf("lost")), "Confirmed rows or uploads are missing.");
    }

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
            "--files",
            "media",
        ];
        var machine = new ProgramMachine(
            Directory.CreateDirectory(_directory.PathOf($"machine{at}")).FullName,
            [.. arguments, "--", "python3", "-c", Application]
        )
        {
            Program = program,
        };
        _machines[at] = machine;
        machine.Start();
    }

    private async Task ReplaceAsync(int at, string program)
    {
        await _machines[at]!.DisposeAsync();
        long before = Confirmed;
        await UntilAsync(() => Confirmed > before + 3);
        Start(at, program);
    }

    private Task UntilAsync(Func<bool> condition) =>
        Poll.UntilAsync(condition, () => string.Join("\n---\n", _machines.Select(static machine => machine?.Said)));
}
