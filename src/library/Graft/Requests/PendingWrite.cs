using System.Diagnostics;
using System.Threading.Tasks.Sources;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Tracks one write from the call to the outcome. Instances are pooled, and retrieving the outcome releases the
/// caller's reference.
/// </summary>
/// <remarks>
/// The outcome is set once, by whichever comes first: the group's actor, the deadline or the caller's cancellation. The
/// actor keeps a canceled write until the write's entry is decided, so an instance returns to the pool only after both
/// the caller and the actor have released their references.
/// </remarks>
internal sealed class PendingWrite : IValueTaskSource<WriteResult>, IThreadPoolWorkItem
{
    private readonly PendingWritePool _pool;
    private ManualResetValueTaskSourceCore<WriteResult> _source = new() { RunContinuationsAsynchronously = true };
    private CancellationTokenRegistration _cancellation;
    private int _isEnded;
    private int _holders;
    private bool _isServed;

    // Whether the caller is awaiting the write, and may resume on any thread.
    private bool _isAwaitedAnywhere;
    private WriteResult _result;
    private CallerResumer? _resumer;

    internal PendingWrite(PendingWritePool pool) => _pool = pool;

    internal ReadOnlyMemory<byte> Command { get; set; }

    internal WriteOptions Options { get; set; }

    internal WriteForm Form { get; private set; }

    internal Instant Deadline { get; private set; }

    /// <summary>The number of times the write was forwarded before reaching this node.</summary>
    internal byte Hops { get; private set; }

    /// <summary>The write's log entry, or zero until the write is appended.</summary>
    internal EntryId Entry { get; private set; }

    /// <summary>
    /// The result of the leader's execution, which the caller receives only if the entry's effects are applied.
    /// </summary>
    internal ReadOnlyMemory<byte> Result { get; set; }

    /// <summary>The size of the write's entry. Set when the write is appended.</summary>
    internal int EntryBytes { get; private set; }

    /// <summary>
    /// Whether another node may have received an earlier attempt with the same sequence number, so that this attempt's
    /// result is not conclusive.
    /// </summary>
    internal bool IsInDoubt { get; set; }

    /// <summary>
    /// Whether the write arrived while this node was not the leader, and so has not been validated by the
    /// <see cref="ICommandGate"/> yet.
    /// </summary>
    internal bool NeedsValidation { get; set; }

    /// <summary>The digest with which the leader executes or compares the request, or zero for none.</summary>
    internal ulong RequestDigest { get; set; }

    /// <summary>The meters that measure this write, or null if the write is not measured.</summary>
    internal GroupMeters? Meters { get; set; }

    /// <summary>The clock timestamp of the call.</summary>
    internal long BegunAt { get; set; }

    /// <summary>
    /// The clock timestamp at which the write was appended. Zero before that, and again once the commit latency has
    /// been recorded.
    /// </summary>
    internal long AppendedAt { get; set; }

    /// <summary>The write's trace activity, or null without a listener.</summary>
    internal Activity? Trace { get; set; }

    /// <summary>How consistently the caller has been writing in a loop (see <see cref="CallerResumer"/>).</summary>
    internal int LoopScore { get; set; }

    internal bool HasPromptCaller => LoopScore >= CallerResumer.PromptScore;

    internal bool IsEnded => Volatile.Read(ref _isEnded) != 0;

    internal int Size => EntryEnvelope.SizeOf(Form, Options.Session != 0, Command.Length);

    internal WriteId Id =>
        Options.Session != 0 ? new WriteId(Entry, Options.Session, Options.Sequence)
        : Entry != EntryId.Zero ? new WriteId(Entry, 0, _pool.Origin)
        : default;

    internal ValueTask<WriteResult> Task => new(this, _source.Version);

    internal void Begin(
        WriteForm form,
        ReadOnlyMemory<byte> command,
        in WriteOptions options,
        Instant deadline,
        byte hops
    )
    {
        (Form, Command, Options, Deadline, Hops, Entry) = (form, command, options, deadline, hops, default);
        (IsInDoubt, RequestDigest, _isEnded, _holders) = (false, 0, 0, 2);
        (Meters, Trace, AppendedAt, LoopScore, _resumer, _isAwaitedAnywhere) = (null, null, 0, 0, null, false);

        // When called while a connection's requests are being read, the continuation is our own short code and may run
        // inline.
        _isServed = InlineWork.IsGathering;
        _source.RunContinuationsAsynchronously = true;
    }

    internal EntryEnvelope ToEnvelope(long wallTicks, ulong seed, long sessionTicks) =>
        new(Form, wallTicks, seed, Options.Session, Options.Sequence, Options.AnsweredBelow, sessionTicks)
        {
            BindsSession = Form == WriteForm.OpenSession && Options.Sequence != 0,
        };

    /// <summary>Records the write's log entry.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="keepsCommand">
    /// Whether the command is needed again if the entry turns out to be void. Otherwise the bytes, which the entry now
    /// holds, are released, because the write may take a long time to complete.
    /// </param>
    internal void SetEntry(EntryId entry, bool keepsCommand)
    {
        (Entry, EntryBytes) = (entry, Size);
        Command = keepsCommand ? Command : default;
    }

    /// <summary>Forgets the write's entry, which was void.</summary>
    internal void ClearEntry() => (Entry, Result) = (EntryId.Zero, default);

    /// <summary>Registers the caller's token, which cancels the wait but not the command.</summary>
    internal void ListenTo(CancellationToken cancellation)
    {
        if (cancellation.CanBeCanceled)
        {
            _cancellation = cancellation.UnsafeRegister(
                static (write, token) =>
                    ((PendingWrite)write!).TryFail(
                        new OperationCanceledException(
                            "The wait was canceled. The outcome is unknown: "
                                + "if the command had already been submitted to the log, it may still be applied.",
                            token
                        )
                    ),
                this
            );
        }
    }

    internal bool TryComplete(in WriteResult result)
    {
        if (!TryEnd(null))
        {
            return false;
        }

        if (_isServed && InlineWork.IsGathering)
        {
            // Otherwise a write without a caller could be reused first, and its next caller would get this result.
            Interlocked.Increment(ref _holders);
            _result = result;
            InlineWork.TryAdd(this);
        }
        else
        {
            _source.SetResult(result);
        }

        return true;
    }

    /// <summary>Completes the write, and leaves the caller's continuation to a resumer.</summary>
    /// <returns>Whether the caller is prompt, and so is left for <see cref="CallerResumer.ResumeTogether"/>.</returns>
    internal bool CompleteThrough(CallerResumer? resumer, in WriteResult result)
    {
        if (resumer is null || _isServed || !_isAwaitedAnywhere)
        {
            TryComplete(result);
            return false;
        }

        if (!TryEnd(null))
        {
            return false;
        }

        (_result, _resumer) = (result, resumer);
        bool isPrompt = HasPromptCaller;
        if (!isPrompt)
        {
            resumer.ResumeAlone(this);
        }

        return isPrompt;
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (_resumer is { } resumer)
        {
            resumer.Resume(this);
        }
        else
        {
            ResumeHere();
            Release();
        }
    }

    /// <summary>Runs the caller's continuation on the current thread.</summary>
    internal void ResumeHere()
    {
        _source.RunContinuationsAsynchronously = false;
        _source.SetResult(_result);
    }

    internal bool TryFail(Exception failure)
    {
        if (!TryEnd(failure))
        {
            return false;
        }

        _source.SetException(failure);
        return true;
    }

    private bool TryEnd(Exception? failure)
    {
        if (Interlocked.Exchange(ref _isEnded, 1) != 0)
        {
            return false;
        }

        Meters?.End(this, failure);
        return true;
    }

    /// <summary>Releases one of the two references, held by the caller and the actor.</summary>
    internal void Release()
    {
        if (Interlocked.Decrement(ref _holders) == 0)
        {
            (Command, Result, _result) = (default, default, default);
            _source.Reset();
            _pool.Return(this);
        }
    }

    WriteResult IValueTaskSource<WriteResult>.GetResult(short token)
    {
        // Asking too early throws, and must not release an instance that is still to be completed.
        if (_source.GetStatus(token) == ValueTaskSourceStatus.Pending)
        {
            return _source.GetResult(token);
        }

        _cancellation.Dispose();
        _cancellation = default;
        try
        {
            return _source.GetResult(token);
        }
        finally
        {
            Release();
        }
    }

    ValueTaskSourceStatus IValueTaskSource<WriteResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<WriteResult>.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    )
    {
        flags = CallerContext.KeepSimulation(flags);
        _isAwaitedAnywhere =
            (flags & ValueTaskSourceOnCompletedFlags.UseSchedulingContext) == 0
            || (SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default);
        _source.OnCompleted(continuation, state, token, flags);
    }
}
