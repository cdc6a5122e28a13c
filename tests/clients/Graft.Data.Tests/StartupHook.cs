#pragma warning disable MA0047 // The runtime looks for this class outside any namespace.

/// <summary>Replaces the test runner, which needs the thread pool, in a process with this startup hook.</summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        Graft.Data.Tests.BlockedPoolProcess.Run(Environment.GetCommandLineArgs()[1..]);
        Environment.Exit(0);
    }
}
