using System.Reflection;
using Graft.Consensus;

namespace Graft.Tests.Support;

/// <summary>
/// A deterministic, single-threaded scheduler with virtual time. The seed determines the order of ready continuations,
/// so the same seed reproduces a run.
/// </summary>
/// <remarks>
/// The run fails if a continuation is posted from another thread, because that breaks determinism. It also fails on
/// deadlock, when the test is waiting and no work or timer is pending.
/// </remarks>
internal sealed class WorldContext : SynchronizationContext
{
    // Far more steps than any test runs between two timers.
    private const int BusyMax = 300_000;

    private readonly List<(SendOrPostCallback Callback, object? State)> _ready = [];
    private readonly SeededRandom _random;
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private string? _foreign;

    internal WorldContext(ulong seed, bool clockMoves = false)
    {
        _random = new SeededRandom(seed);
        Time = new VirtualTime { MovesPerLook = clockMoves ? 1 : 0 };

        // Uses reflection, because some projects that include this file don't reference the assembly.
        Type.GetType("Graft.CallerContext, Graft.Network")
            ?.GetMethod("Keep", BindingFlags.Static | BindingFlags.NonPublic)!
            .Invoke(null, [this]);
    }

    internal VirtualTime Time { get; }

    /// <summary>How many continuations have run.</summary>
    internal long Steps { get; private set; }

    /// <summary>
    /// A hash of the schedule, for detecting that two runs differ in the order or timing of their steps.
    /// </summary>
    internal ulong Digest { get; private set; }

    /// <summary>Runs a scenario to completion.</summary>
    /// <param name="seed">The seed of the scheduling order.</param>
    /// <param name="story">The scenario. All work that it starts runs on the given context.</param>
    /// <param name="limit">The virtual time after which the scenario counts as stuck. Defaults to ten minutes.</param>
    /// <param name="clockMoves">Whether consecutive timestamp reads differ, as on a real machine.</param>
    /// <returns>The digest of the run.</returns>
    internal static ulong Run(
        ulong seed,
        Func<WorldContext, Task> story,
        TimeSpan? limit = null,
        bool clockMoves = false
    )
    {
        var world = new WorldContext(seed, clockMoves);
        SynchronizationContext? before = Current;
        SetSynchronizationContext(world);
        try
        {
            Task task = story(world);
            world.RunUntil(task, limit ?? TimeSpan.FromMinutes(10));
#pragma warning disable VSTHRD002 // The task has completed.
            task.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
            return world.Digest;
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Environment.CurrentManagedThreadId != _thread)
        {
            _foreign ??= $"A continuation was posted from another thread.\n{Environment.StackTrace}";
        }

        lock (_ready)
        {
            _ready.Add((d, state));
        }
    }

    public override void Send(SendOrPostCallback d, object? state) =>
        throw new NotSupportedException("Blocking on the event loop is not supported.");

    public override SynchronizationContext CreateCopy() => this;

    /// <summary>Waits in virtual time.</summary>
    internal Task DelayAsync(TimeSpan time) => Task.Delay(time, Time, CancellationToken.None);

    /// <summary>Waits until a condition holds, polling every virtual millisecond.</summary>
    internal async Task UntilAsync(Func<bool> holds, string what)
    {
        for (int i = 0; !holds(); i++)
        {
            Assert.True(i < 120_000, $"Two minutes have passed, and never was it so: {what}");
            await DelayAsync(TimeSpan.FromMilliseconds(1));
        }
    }

    /// <summary>
    /// Blocks the caller, as if on a thread of its own, while all other work continues. Nested calls return in reverse
    /// order.
    /// </summary>
    internal void Block(Task until) => RunUntil(until, TimeSpan.MaxValue);

    private void RunUntil(Task task, TimeSpan limit)
    {
        int busy = 0;
        while (!task.IsCompleted)
        {
            if (_ready.Count > 0)
            {
                RunOne();
                Assert.True(++busy < BusyMax, $"Livelock: {BusyMax} steps ran without waiting for the clock.");
            }
            else
            {
                busy = 0;
                List<Action> due = Time.MoveToNext();
                Assert.True(due.Count > 0, "Deadlock: the test is waiting, but no work or timer is pending.");
                Assert.True(Time.Elapsed <= limit, $"The test has not finished after {Time.Elapsed}.");
                foreach (Action action in due)
                {
                    Post(static action => ((Action)action!)(), action);
                }
            }

            Assert.True(_foreign is null, _foreign);
        }
    }

    private void RunOne()
    {
        int at = _random.Next(0, _ready.Count - 1);
        (SendOrPostCallback callback, object? state) = _ready[at];
        _ready.RemoveAt(at);
        Steps++;
        unchecked
        {
            Digest = (Digest * 31) + ((ulong)at << 20) + (ulong)_ready.Count + (ulong)Time.GetTimestamp();
        }

        callback(state);
    }
}
