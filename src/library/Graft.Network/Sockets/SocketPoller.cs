using System.Collections.Concurrent;
using System.Net.Sockets;

namespace Graft.Network;

/// <summary>
/// Threads that wait for socket events. The thread that receives an event also runs the resulting work.
/// </summary>
/// <remarks>
/// <para>
/// Each handoff between threads waits for the OS to wake the next thread, which takes longer than all the processing of
/// a single write. .NET's asynchronous sockets always make such a handoff.
/// </para>
/// <para>
/// While one thread handles an event, another keeps polling, so slow work never blocks reading. Linux only; elsewhere,
/// connections use .NET's sockets (see <see cref="Shared"/>).
/// </para>
/// </remarks>
internal sealed class SocketPoller
{
    // The number of threads that may be blocked at once, for example by a disk or a state machine. Beyond that, events
    // go to the thread pool.
    private const int ThreadsMax = 32;

    // The batch size of the client poller. When many client sockets have events at once, the thread pool handles them.
    private const int EventBatchSize = 64;

    private static readonly Lazy<SocketPoller?> Instance = new(static () => Create(isForGuests: false));
    private static readonly Lazy<SocketPoller?> ClientInstance = new(static () => Create(isForGuests: true));

    private readonly int _epoll = Epoll.Create();
    private readonly ConcurrentDictionary<ulong, PolledStream> _streams = new();
    private ulong _lastId;
    private int _threads;
    private int _waiting;

    private readonly bool _isForClients;

    private SocketPoller(bool isForGuests) => _isForClients = isForGuests;

    private static SocketPoller? Create(bool isForGuests)
    {
        if (!OperatingSystem.IsLinux() || IsSwitchedOff)
        {
            return null;
        }

        try
        {
            var poller = new SocketPoller(isForGuests);
            return poller.TryAddThread() ? poller : null;
        }
        catch (SocketException)
        {
            // The process has too many open files. Fall back to .NET's sockets, which share their existing descriptors.
            return null;
        }
    }

    /// <summary>The process-wide poller, or null if it is unavailable.</summary>
    internal static SocketPoller? Shared => Instance.Value;

    /// <summary>A separate poller for client connections, so that they cannot delay traffic between nodes.</summary>
    internal static SocketPoller? ForClients => ClientInstance.Value;

    private static bool IsSwitchedOff =>
        AppContext.TryGetSwitch("Graft.Network.UseSystemSockets", out bool isOn) && isOn;

    internal ulong Add(PolledStream stream)
    {
        ulong id = Interlocked.Increment(ref _lastId);
        _streams[id] = stream;
        return id;
    }

    internal void Remove(ulong id) => _streams.TryRemove(id, out _);

    /// <summary>Arms a socket for the next event.</summary>
    internal bool TryArm(PolledStream stream, uint events, bool isFirst) =>
        Epoll.TryArm(_epoll, stream.Handle, events, stream.Id, isFirst);

    private bool TryAddThread()
    {
        if (Interlocked.Increment(ref _threads) > ThreadsMax)
        {
            Interlocked.Decrement(ref _threads);
            return false;
        }

        Interlocked.Increment(ref _waiting);
        try
        {
            // A thread that has read a client's request may also run the request's SQL.
            new Thread(Run, InlineWork.LargeStackBytes) { IsBackground = true, Name = "graft-net" }.UnsafeStart();
            return true;
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            // The process cannot create more threads. The thread pool can still handle events on the threads it already
            // has.
            Interlocked.Decrement(ref _waiting);
            Interlocked.Decrement(ref _threads);
            return false;
        }
    }

    private void Run()
    {
        ExecutionContext clean = ExecutionContext.Capture()!;
        InlineWork.AcceptWorkAfterEvents();
        Span<(uint Events, ulong Id)> ready = stackalloc (uint, ulong)[_isForClients ? EventBatchSize : 1];
        while (true)
        {
            int count = Epoll.Wait(_epoll, ready);
            if (count == 1 && _streams.TryGetValue(ready[0].Id, out PolledStream? only) && only.IsServedHere)
            {
                Serve(only, ready[0].Events);

                // Application code may have left an execution or synchronization context on this thread.
                ExecutionContext.Restore(clean);
                SynchronizationContext.SetSynchronizationContext(null);
                continue;
            }

            foreach ((uint events, ulong id) in ready[..count])
            {
                if (_streams.TryGetValue(id, out PolledStream? stream))
                {
                    stream.QueueEvents(events);
                }
            }
        }
    }

    private void Serve(PolledStream stream, uint events)
    {
        if (Interlocked.Decrement(ref _waiting) > 0 || TryAddThread())
        {
            if (_isForClients)
            {
                InlineWork.MarkOwnEvent();
            }

            using (InlineWork.ServeEvent())
            {
                stream.OnEvents(events);
            }

            InlineWork.RunAfterEvent();
        }
        else
        {
            stream.QueueEvents(events);
        }

        Interlocked.Increment(ref _waiting);
    }
}
