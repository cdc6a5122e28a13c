using System.Text.RegularExpressions;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>
/// Machines lose what is on their disks, and are replaced as the manual says (docs/operations/replace-a-machine.md).
/// </summary>
/// <param name="machines">All machines.</param>
/// <param name="nodes">Their addresses.</param>
/// <param name="findings">Takes what went wrong.</param>
internal sealed partial class LostDisks(IReadOnlyList<Machine> machines, IReadOnlyList<string> nodes, Findings findings)
{
    private static readonly TimeSpan RefusalPatience = TimeSpan.FromMinutes(5);

    // What the others must have heard of a node since its copy was made.
    private static readonly TimeSpan CopyAge = TimeSpan.FromSeconds(5);

    private readonly ClusterCommands _commands = new(machines, nodes);

    private int _isBusy;

    /// <summary>
    /// Kills a machine, deletes its data, and starts it again. Returns when the old member is removed: until then no
    /// other machine may lose anything.
    /// </summary>
    internal Task LoseAsync(Machine machine, SeededRandom random, CancellationToken cancellation) =>
        AloneAsync(async () =>
        {
            machine.KillAll();
            await Task.Delay(random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(5)), cancellation);
            await ReplaceAsync(machine, cancellation);
        });

    /// <summary>
    /// Changes a bit of what a machine has written to its log, while it's down. Returns when it votes again.
    /// </summary>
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
                    machine.Log, $"byte {place} of {written} in {file} is changed\n", cancellation);
            }

            machine.Start();
            Note(await _commands.WaitUntilUpAsync(cancellation));
        });

    /// <summary>
    /// Puts an older copy of its data back on a machine. The start has to fail, and the machine is replaced. The others
    /// know only what they have heard since their own start, so nothing else may be broken meanwhile.
    /// </summary>
    internal Task PutBackAsync(Machine machine, CancellationToken cancellation) => AloneAsync(async () =>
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
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        patience.CancelAfter(RefusalPatience);
        try
        {
            (int code, string said) = await machine.TypeAsync(machine.Arguments, patience.Token);
            if (code == 0 || !said.Contains("is older than what", StringComparison.Ordinal))
            {
                findings.Add($"machine {machine.Number} has an old copy of its data, and ended with {code}: {said}");
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            findings.Add($"machine {machine.Number} has started with an old copy of its data");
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

        // One that hasn't got its data back is the only one that may lack it.
        if (findings.Count == before)
        {
            Volatile.Write(ref _isBusy, 0);
        }
    }

    private async Task ReplaceAsync(Machine machine, CancellationToken cancellation)
    {
        Empty(machine.Data);
        machine.Start();

        // As its user does: graft status prints the command, without a 'when' once the new node votes.
        bool isTried = false;
        Note(await ClusterCommands.InsistAsync(
            async () =>
            {
                (_, string status) = await _commands.TypeAsync(cancellation, "status");
                if (RemoveCommand().Match(status) is not { Success: true } command)
                {
                    return isTried ? null : $"machine {machine.Number} has no disk, and isn't replaced: {status}";
                }

                isTried = true;
                (int code, string said) = await _commands.TypeAsync(
                    cancellation, "member", "remove", command.Groups["node"].Value, "--yes");
                return code == 0 ? null : said;
            },
            cancellation));
    }

    // The newest file that has something; null on a node that hasn't joined yet.
    private static string? FindLog(Machine machine)
    {
        string log = Path.Join(machine.Data, "log");
        return Directory.Exists(log) ? Directory.EnumerateFiles(log, "*.log").Max(StringComparer.Ordinal) : null;
    }

    private void Note(string? wrong)
    {
        if (wrong is not null)
        {
            findings.Add($"a machine that has lost data isn't back {wrong}");
        }
    }

    // Not the directory itself: it may be a file system of its own.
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

    // Of a new node that is silent it says how that one is removed.
    [GeneratedRegex(
        "; remove the old member: graft member remove (?<node>n[0-9]+)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000)]
    private static partial Regex RemoveCommand();
}
