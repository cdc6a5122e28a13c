using Graft.Chaos;
using Graft.Testing;

const int Misused = 2;

if (args is [.., "--help" or "-h"])
{
    Console.WriteLine(ChaosOptions.Usage);
    return 0;
}

ChaosOptions options;
try
{
    options = ChaosOptions.Parse(args);
}
catch (FormatException wrong)
{
    await Console.Error.WriteLineAsync($"{wrong.Message}\n{ChaosOptions.Usage}");
    return Misused;
}

if (options.Judged is { } file)
{
    IReadOnlyList<Operation> calls;
    try
    {
        calls = HistoryFile.Read(await File.ReadAllLinesAsync(file));
    }
    catch (Exception unread) when (unread is FormatException or IOException or UnauthorizedAccessException)
    {
        await Console.Error.WriteLineAsync($"Can't check {file}: {unread.Message}");
        await Console.Error.WriteLineAsync("docs/internals/chaos.md describes the format.");
        return Misused;
    }

    string[] wrong = [.. HistoryChecker.Check(calls)];
    Console.WriteLine(wrong.Length == 0 ? $"passed: {calls.Count} operations" : string.Join('\n', wrong));
    return wrong.Length == 0 ? 0 : 1;
}

string? released = options.Released is { } commit ? Prepared.PathOf($"released-cli-{commit}") : null;

if (!NamespaceNetwork.IsInside && options.HasNamespaces != false)
{
    if (NamespaceNetwork.ArePossible())
    {
        return await NamespaceNetwork.RunInsideAsync(args);
    }

    if (options.HasNamespaces == true)
    {
        await Console.Error.WriteLineAsync("Network namespaces require root and the commands unshare, ip and ss.");
        return Misused;
    }
}

if (NamespaceNetwork.IsInside)
{
    NamespaceNetwork.EndWithStarter();
}

using var stop = new CancellationTokenSource();
Console.CancelKeyPress += (_, pressed) =>
{
    pressed.Cancel = true;
    stop.Cancel();
};
MachineNetwork network = NamespaceNetwork.IsInside
    ? await NamespaceNetwork.CreateAsync(LayerRun.Places)
    : new MachineNetwork();
if (options.Size is { } size)
{
    return await new SizeRun(options, size, network).RunAsync(stop.Token);
}

foreach (ChaosOptions each in options.Runs)
{
    using LayerRun run = each.Layer == "run" ? new ProgramRun(each, network) : new DatabaseRun(each, network, released);
    if (await run.RunAsync(stop.Token) is not 0 and var failed)
    {
        return failed;
    }
}

return 0;
