#pragma warning disable MA0047 // The runtime looks for this class outside any namespace.

/// <summary>Replaces the test runner in a process with this startup hook, so that a test can limit its heap.</summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        Graft.Cli.Tests.HeapGaugeTests.FillAndFragmentHeap(freesAll: Environment.GetCommandLineArgs() is [_, "all"]);
        Environment.Exit(0);
    }
}
