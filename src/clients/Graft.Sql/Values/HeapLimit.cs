#pragma warning disable MA0012 // Callers handle a refusal like any other failed allocation.

namespace Graft.Sqlite;

/// <summary>
/// Refuses a request's large buffers before the managed heap is full, so that allocations for consensus and for
/// applying entries never fail. Thread-safe.
/// </summary>
/// <remarks>The heap is measured, so a buffer needs a reservation only until it has been allocated.</remarks>
/// <param name="heapBytes">The size at which the runtime itself fails allocations.</param>
/// <param name="measure">Returns the heap's size, after a garbage collection if the argument is true.</param>
/// <param name="time">The clock.</param>
internal sealed class HeapLimit(long heapBytes, Func<bool, long> measure, TimeProvider time)
{
    /// <summary>Buffers up to this size are never refused.</summary>
    internal const int SmallBytesMax = 64 << 10;

    // After a collection that ended in a refusal, new requests cause no other for this multiple of its duration.
    private const int CollectionPauseFactor = 9;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private long _collectsAt = long.MinValue;
    private long _reserved;
    private long _refusals;

    /// <summary>The limit of a process that only runs a node; null in any other process.</summary>
    internal static HeapLimit? OfProcess { get; set; }

    /// <summary>The limit for the statement that this thread is running; null if the work must not fail.</summary>
    [field: ThreadStatic]
    internal static HeapLimit? OfThread { get; set; }

    /// <summary>Returns the heap's committed but unused bytes, after a compaction if the argument is true.</summary>
    internal Func<bool, long> MeasureUnused { get; init; } = static _ => 0;

    internal long Refusals => Interlocked.Read(ref _refusals);

    /// <summary>Reserves memory in code that only serves clients.</summary>
    /// <inheritdoc cref="Reserve" path="/exception"/>
    internal static Reservation ForRequest(long bytes) =>
        bytes > SmallBytesMax && OfProcess is { } limit ? limit.Reserve(bytes) : default;

    /// <summary>Like <see cref="ForRequest"/>, for a request that hasn't run yet.</summary>
    /// <inheritdoc cref="Admit" path="/exception"/>
    internal static Reservation ForNewRequest(long bytes, long heldBytes) =>
        bytes > SmallBytesMax && OfProcess is { } limit ? limit.Admit(bytes, heldBytes, RequestStage.Running) : default;

    /// <summary>Reserves memory in code that also applies committed entries.</summary>
    /// <inheritdoc cref="Reserve" path="/exception"/>
    internal static Reservation ForStatement(long bytes) =>
        bytes > SmallBytesMax && OfThread is { } limit ? limit.Reserve(bytes) : default;

    /// <summary>Allocates an uninitialized array, subject to <see cref="OfThread"/>.</summary>
    /// <inheritdoc cref="Reserve" path="/exception"/>
    internal static byte[] Allocate(int bytes)
    {
        using Reservation reservation = ForStatement(bytes);
        return GC.AllocateUninitializedArray<byte>(bytes);
    }

    /// <summary>Reserves memory that the caller is about to allocate.</summary>
    /// <param name="bytes">The amount.</param>
    /// <param name="stage">The request's stage, which determines how much of the heap it may use.</param>
    /// <exception cref="InsufficientMemoryException">The heap has no room, even after a collection.</exception>
    internal Reservation Reserve(long bytes, RequestStage stage = RequestStage.Running)
    {
        lock (_gate)
        {
            if (!HasRoomFor(bytes, stage))
            {
                throw new InsufficientMemoryException($"The node's memory budget has no room for {bytes} more bytes.");
            }

            Interlocked.Add(ref _reserved, bytes);
            return new Reservation(this, bytes);
        }
    }

    /// <summary>Like <see cref="Reserve"/>, but rejects a request that hasn't run yet if memory is short.</summary>
    /// <param name="bytes">The amount.</param>
    /// <param name="heldBytes">The memory that the request already occupies.</param>
    /// <param name="stage">How far the request has come.</param>
    /// <exception cref="OverloadedException">The request will fit once other requests have ended.</exception>
    /// <exception cref="RejectedException">The request may not fit even on an idle node.</exception>
    internal Reservation Admit(long bytes, long heldBytes, RequestStage stage)
    {
        const string Refusal = "the request needs more memory than is available, and was not run";
        try
        {
            return Reserve(bytes, stage);
        }
        catch (InsufficientMemoryException)
        {
            // The caches of an idle node with a small budget take up to 30% of the heap.
            (long needed, long limit) = (heldBytes + bytes, GetLiveMax(stage) - (heapBytes / 100 * 30));
            throw needed > limit
                ? new RejectedException(
                    RejectReason.TooLarge,
                    $"{Refusal}; split it into smaller requests, or give the node more memory (--memory). It needs "
                        + $"at least {needed >> 20} MiB, and the limit is about {limit >> 20} MiB"
                )
                : new OverloadedException($"{Refusal}; retry when fewer large requests are running", RetryAfter);
        }
    }

    /// <summary>Returns whether <see cref="Reserve"/> would succeed now, and counts a refusal if not.</summary>
    internal bool HasRoomFor(long bytes, RequestStage stage = RequestStage.Running)
    {
        lock (_gate)
        {
            // The gap between the two thresholds keeps a nearly full heap from being collected for every buffer.
            long liveMax = GetLiveMax(stage);
            long wanted = Interlocked.Read(ref _reserved) + bytes;
            if (measure(false) + GetExcess(compacts: false) + wanted <= liveMax + (heapBytes / 20))
            {
                return true;
            }

            // Clients that keep retrying must not take the CPU time that the requests in progress need to finish.
            long began = time.GetTimestamp();
            if (stage == RequestStage.Running || began >= _collectsAt)
            {
                if (TryShrinkTo(liveMax - wanted))
                {
                    return true;
                }

                long ended = time.GetTimestamp();
                _collectsAt = ended + (CollectionPauseFactor * (ended - began));
            }

            Interlocked.Increment(ref _refusals);
            return false;
        }
    }

    /// <summary>Returns whether log entries fit. They may use 5% more of the heap than requests.</summary>
    internal bool HasRoomForEntries() => HasRoomFor(-heapBytes / 20, RequestStage.Starting);

    private long GetLiveMax(RequestStage stage) => heapBytes / 100 * (stage == RequestStage.Arriving ? 60 : 70);

    // Compacting takes longer than collecting, so it comes last. It is worthwhile even if the buffer is then refused,
    // because the requests in progress need the memory.
    private bool TryShrinkTo(long bytes)
    {
        long room = bytes - measure(true);
        long excess = GetExcess(compacts: false);
        return excess <= room || (excess > 0 && GetExcess(compacts: true) <= room);
    }

    // Every heap has some unused memory. The rest counts as used, because new objects may not fit into its gaps.
    private long GetExcess(bool compacts) => Math.Max(0, MeasureUnused(compacts) - (heapBytes / 20));

    /// <summary>Memory that is promised but may not be allocated yet.</summary>
    internal readonly struct Reservation(HeapLimit? limit, long bytes) : IDisposable
    {
        public void Dispose()
        {
            if (limit is not null)
            {
                Interlocked.Add(ref limit._reserved, -bytes);
            }
        }
    }
}
