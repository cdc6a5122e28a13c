using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Resumes callers that write in a loop, one after another on one thread, and submits their next writes together.
/// </summary>
/// <remarks>
/// <para>
/// If each caller resumed on its own, the first one's next write would start a batch, and the others would wait for a
/// second round of fsyncs. Each batch would also wake several threads.
/// </para>
/// <para>
/// Only prompt callers are resumed here. A caller is prompt once <see cref="PromptScore"/> of its continuations in a
/// row have each made a write and returned within <see cref="PromptMax"/>. All other callers resume on the thread pool.
/// A prompt caller may still turn out to be slow, or to block. It then delays the others until the deadline
/// <see cref="StallMax"/> fires, after which they resume on the thread pool and the collected writes are submitted.
/// </para>
/// </remarks>
/// <param name="deadlines">The node's deadlines.</param>
/// <param name="post">Runs a work item on the thread pool.</param>
internal sealed class CallerResumer(DeadlineQueue deadlines, Action<IThreadPoolWorkItem> post)
    : IThreadPoolWorkItem,
        IDeadline
{
    /// <summary>The <see cref="PendingWrite.LoopScore"/> from which a caller is prompt.</summary>
    internal const int PromptScore = 8;

    // A quick continuation adds one to the score. A long loop stays prompt after one slow continuation, which is
    // usually caused by preemption or a garbage collection, but not after two that are close together.
    private const int ScoreMax = 64;
    private const int SlowPenalty = 32;

    /// <summary>The longest time that a prompt caller's continuation takes.</summary>
    internal static readonly TimeSpan PromptMax = TimeSpan.FromMicroseconds(50);

    /// <summary>The longest time that callers and writes wait for a continuation that doesn't return.</summary>
    internal static readonly TimeSpan StallMax = TimeSpan.FromMilliseconds(4);

    /// <summary>How long a thread resumes callers before it asks another thread to share the remaining ones.</summary>
    internal static readonly TimeSpan ShareAfter = TimeSpan.FromMicroseconds(500);

    [ThreadStatic]
    private static Continuation _running;

    private readonly Lock _gate = new();
    private readonly Queue<PendingWrite> _callers = new();
    private readonly Queue<IResumingGroup> _groups = new();
    private Instant _stalledAt = Instant.Never;

    Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

    Instant IDeadline.PostponedTo => _stalledAt;

    /// <summary>Resumes a caller that isn't known to be prompt, on the thread pool.</summary>
    internal void ResumeAlone(PendingWrite write) => post(write);

    /// <summary>Resumes the prompt callers of completed writes, and then notifies their group.</summary>
    internal void ResumeTogether(List<PendingWrite> writes, IResumingGroup group)
    {
        bool isFirst;
        lock (_gate)
        {
            // Otherwise the thread that takes the earlier callers also takes these.
            isFirst = _callers.Count == 0;
            foreach (PendingWrite write in writes)
            {
                _callers.Enqueue(write);
            }

            Enlist_NeedsLock(group);
        }

        if (isFirst && !LoopBatch.TryAddFollowUp(this) && !InlineWork.TryAddAfterEvent(this))
        {
            post(this);
        }
    }

    /// <summary>
    /// Records that the current thread is making a write, which may be the next write of a resumed caller.
    /// </summary>
    /// <returns>
    /// Whether this class will notify the group. If not, the caller submits the write and then calls
    /// <see cref="ExcludeSubmission"/>.
    /// </returns>
    internal bool TryCollect(PendingWrite write, IResumingGroup group, Instant now)
    {
        ref Continuation running = ref _running;
        if (running.Resumer != this)
        {
            return false;
        }

        running.Write = write;
        if (!running.IsShared || now - running.BegunAt > PromptMax)
        {
            return false;
        }

        lock (_gate)
        {
            Enlist_NeedsLock(group);
        }

        return true;
    }

    /// <summary>Excludes the time that the node took to submit a write from the caller's own time.</summary>
    internal void ExcludeSubmission(Instant begunAt)
    {
        ref Continuation running = ref _running;
        if (running.Resumer == this)
        {
            running.BegunAt += deadlines.Now - begunAt;
        }
    }

    /// <summary>Runs the continuation of a completed write's caller on the current thread.</summary>
    internal void Resume(PendingWrite write) => Resume(write, deadlines.Now, isShared: false);

    void IThreadPoolWorkItem.Execute()
    {
        ExecutionContext? clean = ExecutionContext.Capture();
        Instant now = deadlines.Now;
        Instant shareAt = now + ShareAfter;
        while (TakeCaller() is { } write)
        {
            if (now >= shareAt)
            {
                post(this);
                shareAt = now + ShareAfter;
            }

            now = Resume(write, now, isShared: true);

            // As the thread pool does between work items.
            SynchronizationContext.SetSynchronizationContext(null);
            if (clean is not null)
            {
                ExecutionContext.Restore(clean);
            }
        }

        using (InlineWork.GatherAfterEvent())
        {
            NotifyGroups();
        }
    }

    void IDeadline.OnDeadline() => StopWaiting();

    /// <summary>Resumes the waiting callers on the thread pool, and notifies the waiting groups.</summary>
    internal void StopWaiting()
    {
        while (TakeCaller() is { } write)
        {
            post(write);
        }

        NotifyGroups();
    }

    // Returns the time at which the continuation returned.
    private Instant Resume(PendingWrite write, Instant now, bool isShared)
    {
        ref Continuation running = ref _running;
        running = new Continuation(this, now, isShared);
        int score = write.LoopScore;
        write.ResumeHere();
        now = deadlines.Now;
        if (running.Write is { } next)
        {
            // The write may have completed by now, and may even belong to another caller. The score is only a hint.
            next.LoopScore = Math.Clamp(
                now - running.BegunAt <= PromptMax ? score + 1 : score - SlowPenalty,
                0,
                ScoreMax
            );
        }

        running = default;
        return now;
    }

    private PendingWrite? TakeCaller()
    {
        lock (_gate)
        {
            return _callers.TryDequeue(out PendingWrite? write) ? write : null;
        }
    }

    private void Enlist_NeedsLock(IResumingGroup group)
    {
        if (!group.IsWaitingForResumer)
        {
            group.IsWaitingForResumer = true;
            _groups.Enqueue(group);
        }

        if (_stalledAt == Instant.Never)
        {
            _stalledAt = deadlines.Now + StallMax;
            deadlines.Set(this, _stalledAt);
        }
    }

    private void NotifyGroups()
    {
        while (TakeGroup() is { } group)
        {
            group.EndResuming();
        }
    }

    private IResumingGroup? TakeGroup()
    {
        lock (_gate)
        {
            if (_groups.TryDequeue(out IResumingGroup? group))
            {
                group.IsWaitingForResumer = false;
                return group;
            }

            // Callers that were added meanwhile still need the deadline.
            _stalledAt = _callers.Count == 0 ? Instant.Never : deadlines.Now + StallMax;
            deadlines.Set(this, _stalledAt);
            return null;
        }
    }

    /// <summary>The caller's continuation that a thread is running.</summary>
    /// <param name="Resumer">The resumer that runs the continuation, or null if the thread isn't running one.</param>
    /// <param name="BegunAt">The time at which the continuation started.</param>
    /// <param name="IsShared">Whether the thread resumes several callers, and submits their writes afterwards.</param>
    private record struct Continuation(CallerResumer? Resumer, Instant BegunAt, bool IsShared)
    {
        /// <summary>The last write that the continuation has made.</summary>
        internal PendingWrite? Write { get; set; }
    }
}
