namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs the commands of the emergency runbooks against the cluster that docs/operations/three-machines.md builds, with
/// its authentication, certificates and systemd service.
/// </summary>
[Trait("Tier", "All")]
public sealed class EmergencyTests
{
    private const string Rows = "graft query \"SELECT x FROM t\" --quiet";

    [Fact]
    public async Task After_quorum_loss_the_survivor_recovers_with_two_new_nodes()
    {
        await using ThreeMachines machines = await BuildAsync(hasArchive: true);
        string[] lines = await ReadAsync("quorum-loss.md");
        Assert.Equal(15, lines.Length);

        // The survivor has the first row, but only the archive and the lost nodes have the second.
        await machines.UntilAsync(1, $"{Rows} -c 10.0.0.2:8080 --consistency stale", says: "7");
        await machines.TypeAsync(1, "systemctl stop graft");
        await machines.UntilAsync(0, "graft command \"REPLACE INTO t(rowid, x) VALUES (2, 8)\"");
        await machines.UntilAsync(0, "graft archive find /backups/graft REPLACE", says: "INTO t");
        await machines.LoseDiskAsync(0);
        await machines.LoseDiskAsync(2);
        await machines.TypeAsync(1, "systemctl start graft");

        await machines.UntilAsync(1, lines[0], code: 5, says: "NO QUORUM");
        Assert.Contains("in use", await machines.TypeAsync(1, lines[4], code: 6), StringComparison.Ordinal);
        foreach (string line in lines[1..4])
        {
            await machines.TypeAsync(1, line);
        }

        string[] printed = (await machines.TypeAsync(1, lines[4])).TrimEnd().Split('\n');
        string restore = Assert.Single(printed, static line =>
            line.Contains("graft restore", StringComparison.Ordinal)
        );
        string plan = printed[^1];
        string[] lost = [.. plan.Split(' ').Where(static word => word.StartsWith('n') && char.IsAsciiDigit(word[^1]))];
        Assert.Equal(2, lost.Length);
        await machines.TypeAsync(1, lines[5].Replace("n1 n3", lost[0], StringComparison.Ordinal), code: 6);
        await machines.TypeAsync(1, lines[5].Replace("n1 n3", string.Join(' ', lost), StringComparison.Ordinal));
        foreach (string line in lines[6..8])
        {
            await machines.TypeAsync(1, line);
        }

        await machines.UntilAsync(1, lines[8]);
        Assert.Equal("X\n7\n", await machines.TypeAsync(1, Rows));
        Assert.Contains("2 rows", await machines.TypeAsync(1, $"{restore} --dry-run"), StringComparison.Ordinal);
        Assert.Contains("2 rows", await machines.TypeAsync(1, lines[14]), StringComparison.Ordinal);
        await machines.TypeAsync(1, lines[13]);
        Assert.Equal("X\n7\n8\n", await machines.TypeAsync(1, Rows));
        foreach (int machine in (int[])[0, 2])
        {
            foreach (string line in lines[9..12])
            {
                await machines.TypeAsync(machine, line);
            }
        }

        await machines.UntilAsync(0, "graft status --check", says: "3/3 voters up");
        await machines.UntilAsync(1, lines[12]);
    }

    [Fact]
    public async Task A_machine_rejoins_after_disk_loss_and_replaces_its_old_member()
    {
        await using ThreeMachines machines = await BuildAsync();
        string[] lines = await ReadAsync("replace-a-machine.md");
        Assert.Equal("graft status", lines[0]);
        await machines.LoseDiskAsync(2);
        await machines.UntilAsync(0, lines[0], says: "2/3 voters up");

        await machines.TypeAsync(2, "systemctl start graft");

        await machines.UntilAsync(0, "graft status --check", says: "3/3 voters up, tolerates 1 failure");
        await machines.TypeAsync(0, lines[^1]);
        await machines.UntilAsync(0, "graft status --check", says: "2/2 voters up");
    }

    [Theory]
    [InlineData("different-data.md")]
    [InlineData("crash-loop.md")]
    public async Task Each_command_has_the_credentials_it_needs(string page)
    {
        await using ThreeMachines machines = await BuildAsync();
        string written = await machines.TypeAsync(0, "graft command \"INSERT INTO t VALUES (8)\" --json");
        string index = written[(written.IndexOf("\"index\":", StringComparison.Ordinal) + 8)..].Split(',', '}')[0];

        // Skip commands meant for an embedded node, and a tool that may not be installed.
        string[] elsewhere = ["HOST:PORT", "sqldiff"];
        foreach (
            string line in (await ReadAsync(page)).Where(line =>
                !Array.Exists(elsewhere, word => line.Contains(word, StringComparison.Ordinal))
            )
        )
        {
            string typed = line.Replace("4711", index, StringComparison.Ordinal);
            if (line.StartsWith("rm ", StringComparison.Ordinal))
            {
                await machines.TypeAsync(0, line.Replace("rm ", "touch ", StringComparison.Ordinal));
            }

            // Restore needs --yes because nothing answers its prompt. Skipping an entry that all nodes have applied is
            // rejected.
            bool isRestore = line.StartsWith("graft restore", StringComparison.Ordinal);
            bool isRefused = line.StartsWith("graft log skip", StringComparison.Ordinal);
            await machines.UntilAsync(0, isRestore ? $"{typed} --yes" : typed, isRefused ? 6 : 0);
        }
    }

    private static async Task<string[]> ReadAsync(string page) =>
        [.. (await ThreeMachines.ReadAsync(page)).SelectMany(static block => block.Lines)];

    private static async Task<ThreeMachines> BuildAsync(bool hasArchive = false)
    {
        var machines = new ThreeMachines();
        try
        {
            await machines.BuildAsync(
                hasArchive ? "mkdir /backups/graft; echo archive: /backups/graft >> /etc/graft/graft.yml" : "true"
            );
            await machines.TypeAsync(0, "graft command \"CREATE TABLE t(x); INSERT INTO t VALUES (7)\"");
            return machines;
        }
        catch
        {
            await machines.DisposeAsync();
            throw;
        }
    }
}
