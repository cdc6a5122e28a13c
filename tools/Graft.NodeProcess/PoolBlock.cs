using System.Globalization;

namespace Graft.NodeProcess;

/// <summary>Starves the thread pool, like an application whose threads block on tasks.</summary>
internal static class PoolBlock
{
    internal const string Verb = "block";

    // The pool adds a few threads per second, so queue enough work to block each of them too.
    private const int Waits = 2000;

    /// <summary>Instructs a process to block its thread pool.</summary>
    /// <param name="input">The process's standard input.</param>
    /// <param name="output">The process's standard output.</param>
    /// <param name="seconds">The duration.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The node's term before and after the blocking.</returns>
    internal static async Task<(ulong Before, ulong After)> OrderAsync(
        TextWriter input,
        TextReader output,
        int seconds,
        CancellationToken cancellation
    )
    {
        await input.WriteLineAsync($"{Verb} {seconds}".AsMemory(), cancellation);
        await input.FlushAsync(cancellation);
        string[] terms = (await output.ReadLineAsync(cancellation))?.Split(' ')
            ?? throw new IOException("The process exited before it responded.");
        return (Parse(terms[0]), Parse(terms[1]));

        static ulong Parse(string term) => ulong.Parse(term, CultureInfo.InvariantCulture);
    }

    /// <summary>Executes a block command.</summary>
    /// <param name="line">The input line.</param>
    /// <param name="group">The groups of this process's node.</param>
    /// <returns>The response line; null if the line isn't a block command.</returns>
    internal static async Task<string?> ObeyAsync(string line, Task<GraftGroup[]> group)
    {
        if (line.Split(' ') is not [Verb, string seconds])
        {
            return null;
        }

        GraftGroup first = (await group)[0];
        ulong before = (await first.StatusAsync()).Term.Value;
        long end = Environment.TickCount64 + (1000 * int.Parse(seconds, CultureInfo.InvariantCulture));
        for (int i = 0; i < Waits; i++)
        {
            ThreadPool.QueueUserWorkItem(_ => Thread.Sleep((int)Math.Max(0, end - Environment.TickCount64)));
        }

        await Task.Yield();
        return $"{before} {(await first.StatusAsync()).Term.Value}";
    }
}
