#pragma warning disable RS0030 // Simulated code never runs on these threads.
namespace Graft.Network;

/// <summary>Runs work that may block. Starts a thread whenever none is idle, so no work waits for other work.</summary>
internal static class BlockingThreads
{
    private static readonly ThreadCache Threads = new("graft-blocking", stackBytes: 0, TimeSpan.FromSeconds(20));

    internal static void Run(Action work)
    {
        if (!Threads.TryRun(work))
        {
            ThreadPool.UnsafeQueueUserWorkItem(static work => work(), work, preferLocal: false);
        }
    }
}
