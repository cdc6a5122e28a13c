namespace Graft.Chaos;

/// <summary>
/// Takes backups under load, restores them into a separate cluster, and checks their contents as reads in the history.
/// </summary>
/// <param name="machine">Hosts the separate cluster.</param>
/// <param name="commands">Runs commands against the cluster under load.</param>
/// <param name="history">Records the restored contents.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class RestoredBackups(Machine machine, ClusterCommands commands, History history, Findings findings)
{
    private readonly ClusterCommands _there = new([machine], [machine.Arguments[1]]);

    internal Machine Machine => machine;

    internal async Task MakeAsync(CancellationToken cancellation)
    {
        string file = Path.Join(machine.Directory, "backup.db");
        machine.Start();
        long begin = History.Now;
        (int code, _) = await commands.TypeAsync(cancellation, "backup", file);
        long end = History.Now;

        // The backup fails while there is no leader.
        if (code == 0)
        {
            if (
                await ClusterCommands.InsistAsync(() => RestoreAsync(file, begin, end, cancellation), cancellation) is
                { } error
            )
            {
                findings.Add($"a backup still couldn't be restored {error}");
            }

            File.Delete(file);
        }

        machine.KillAll();

        // If the backup failed, the node may not have created its directory yet.
        if (Directory.Exists(machine.Data))
        {
            Directory.Delete(machine.Data, recursive: true);
        }
    }

    private async Task<string?> RestoreAsync(string file, long begin, long end, CancellationToken cancellation)
    {
        // On a slow disk the node may need a restart.
        if (machine.FindEnd() is { } ended)
        {
            return ended;
        }

        (int code, string output) = await _there.TypeAsync(cancellation, "restore", file, "--yes", "--no-safety-copy");
        if (code != 0)
        {
            return output;
        }

        foreach ((string kind, string key, string sql) in DatabaseSchema.Whole)
        {
            (code, output) = await _there.TypeAsync(cancellation, "query", sql, "--csv", "--no-header", "--quiet");
            if (code != 0)
            {
                return output;
            }

            var found = Answer.Found(output.Split('\n', StringSplitOptions.RemoveEmptyEntries));

            history.Add(
                new Operation
                {
                    Client = "backup",
                    Kind = kind,
                    Key = key,
                    Begin = begin,
                    End = end,
                    Result = found.Numbers,
                }
            );
        }

        return null;
    }
}
