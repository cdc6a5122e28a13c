using System.Text.RegularExpressions;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Chaos;

/// <summary>
/// Destroys data on machines and replaces them by the documented procedure (docs/operations/replace-a-machine.md).
/// </summary>
/// <param name="machines">All machines.</param>
/// <param name="nodes">The node addresses.</param>
/// <param name="findings">Collects violations.</param>
internal sealed partial class LostDisks(IReadOnlyList<Machine> machines, IReadOnlyList<string> nodes, Findings findings)
{
    private static readonly TimeSpan RefusalTimeout = TimeSpan.FromMinutes(5);

    // How long the node runs after its data is copied, so that the other nodes learn of newer state.
    private static readonly TimeSpan CopyAge = TimeSpan.FromSeconds(5);

    private readonly ClusterCommands _commands = new(machines, nodes);

    private int _isBusy;

    /// <summary>
    /// Kills a machine, deletes its data and restarts it. Returns after the old member is removed. Until then, no other
    /// machine may lose data.
    /// </summary>
    internal Task LoseAsync(Machine machine, SeededRandom random, CancellationToken cancellation) =>
        AloneAsync(async () =>
        {
            machine.KillAll();
            await Task.Delay(random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(5)), cancellation);
            await ReplaceAsync(machine, cancellation);
        });

    /// <summary>Kills a machine, flips a bit in its log and restarts it. Returns when it votes again.</summary>
    internal Task SpoilAsync(Machine machine, SeededRandom random, CancellationToken cancellation) =>
        AloneAsync(async () =>
        {
            machine.KillAll();
            if (FindLog(machine) is { } file)
            {
                byte[] bytes = await File.ReadAllBytesAsync(file, cancellation);
                int written = bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
                int place = random.Next(0, written - 1);
                bytes[place] ^= (byte)(1 << random.Next(0, 7));
                await File.WriteAllBytesAsync(file, bytes, cancellation);
                await File.AppendAllTextAsync(
                    machine.Log,
                    $"corrupted byte {place} of {written} in {file}\n",
                    cancellation
                );
            }

            machine.Start();
            Note(await _commands.WaitUntilUpAsync(cancellation));
        });

    /// <summary>
    /// Restores an old copy of a machine's data. The node must refuse to start, and the machine is then replaced. No
    /// other fault may run meanwhile, because the other nodes remember only what they have learned since they started.
    /// </summary>
    internal Task PutBackAsync(Machine machine, CancellationToken cancellation) =>
        AloneAsync(async () =>
        {
            Note(await _commands.WaitUntilUpAsync(cancellation));
            string copy = Path.Join(machine.Directory, "copy");
            machine.KillAll();
            await ShortCommand.RunAsync("cp", ["-a", machine.Data, copy]);
            machine.Start();
            Note(await _commands.WaitUntilUpAsync(cancellation));
            await Task.Delay(CopyAge, cancellation);
            machine.KillAll();
            Empty(machine.Data);
            await ShortCommand.RunAsync("cp", ["-a", $"{copy}/.", machine.Data]);
            Directory.Delete(copy, recursive: true);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            timeout.CancelAfter(RefusalTimeout);
            try
            {
                (int code, string output) = await machine.TypeAsync(machine.Arguments, timeout.Token);

                // The exit code is the same for every refusal.
                if (code == 0 || !output.Contains("is outdated:", StringComparison.Ordinal))
                {
                    findings.Add(
                        $"machine {machine.Number} should have rejected an old copy of its data as outdated, but "
                            + $"exited with status {code}: {output}"
                    );
                }
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                findings.Add($"machine {machine.Number} started with an old copy of its data instead of rejecting it");
                machine.KillAll();
            }

            await ReplaceAsync(machine, cancellation);
        });

    private async Task AloneAsync(Func<Task> make)
    {
        if (Interlocked.Exchange(ref _isBusy, 1) != 0)
        {
            return;
        }

        int before = findings.Count;
        await make();

        // If a machine hasn't recovered its data, stay busy so that no other machine loses any.
        if (findings.Count == before)
        {
            Volatile.Write(ref _isBusy, 0);
        }
    }

    private async Task ReplaceAsync(Machine machine, CancellationToken cancellation)
    {
        NodeId? lost = LogTools.Describe(new FileDisk(machine.Data)).Node;
        Empty(machine.Data);
        machine.Start();

        // The new node replaces the lost member. Up to release 0.3.0, an operator must run the removal command that
        // graft status prints.
        Note(
            await ClusterCommands.InsistAsync(
                async () =>
                {
                    (_, string status) = await _commands.TypeAsync(cancellation, "status");
                    if (RemoveCommand().Match(status) is not { Success: true } command)
                    {
                        (int listed, string members) = await _commands.TypeAsync(
                            cancellation,
                            "member",
                            "list",
                            "--json"
                        );
                        return listed == 0 && !members.Contains($"\"{lost}\"", StringComparison.Ordinal)
                            ? null
                            : $"machine {machine.Number} lost its disk and hasn't been replaced: {status}";
                    }

                    (int code, string output) = await _commands.TypeAsync(
                        cancellation,
                        "member",
                        "remove",
                        command.Groups["node"].Value,
                        "--yes"
                    );
                    return code == 0 ? null : output;
                },
                cancellation
            ) ?? await _commands.WaitUntilUpAsync(cancellation)
        );
    }

    // The newest log file; null if the node hasn't joined yet.
    private static string? FindLog(Machine machine)
    {
        string log = Path.Join(machine.Data, "log");
        return Directory.Exists(log) ? Directory.EnumerateFiles(log, "*.log").Max(StringComparer.Ordinal) : null;
    }

    private void Note(string? error)
    {
        if (error is not null)
        {
            findings.Add($"a machine that lost data still hadn't recovered {error}");
        }
    }

    // Keep the directory itself, which may be a mount point.
    private static void Empty(string directory)
    {
        foreach (string file in Directory.EnumerateFiles(directory))
        {
            File.Delete(file);
        }

        foreach (string inner in Directory.EnumerateDirectories(directory))
        {
            Directory.Delete(inner, recursive: true);
        }
    }

    // Match the whole phrase: for an unresponsive new node, graft status prints the command that removes that node
    // instead.
    [GeneratedRegex(
        "; remove the old member: graft member remove (?<node>n[0-9]+|node-[0-9a-f]{6})",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex RemoveCommand();
}
