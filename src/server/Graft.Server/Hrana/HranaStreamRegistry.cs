using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>Holds HTTP streams between requests, keyed by baton.</summary>
/// <remarks>
/// A baton issued here contains 24 random bytes and the issuing node's ID, so that other nodes can forward requests.
/// Each such baton is used once. A stream whose only state is its last rowid and change count usually isn't kept: see
/// <see cref="PortableState.ToBaton"/>.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="time">The clock.</param>
/// <param name="named">The group of a named database, or null for the default database.</param>
internal sealed class HranaStreamRegistry(NodeId node, TimeProvider time, GroupId? named = null) : IAsyncDisposable
{
    /// <summary>How long an idle stream is kept.</summary>
    internal static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    /// <summary>How long a request waits for a cursor response on the same stream to finish.</summary>
    internal static readonly TimeSpan CursorMax = TimeSpan.FromSeconds(10);

    private const int RandomBytes = 24;

    // The suffix of a baton whose stream can be replaced by a new one. It follows the random bytes.
    private readonly string _replaceable = $".numbers{named}";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (HttpStream Stream, ITimer Idle)> _kept = new(StringComparer.Ordinal);

    // Cursor responses in progress. Clients receive a cursor's baton before the rest of the response.
    private readonly Dictionary<string, TaskCompletionSource> _cursors = new(StringComparer.Ordinal);
    private bool _isClosed;
    private int _running;

    /// <summary>Whether a stream has an open transaction, or runs a request that may leave one open.</summary>
    internal bool HasTransactions
    {
        get
        {
            lock (_gate)
            {
                return Volatile.Read(ref _running) > 0
                    || _kept.Values.Any(static kept => !kept.Stream.Stream.IsAutocommit);
            }
        }
    }

    /// <summary>The number of streams held.</summary>
    internal int Count
    {
        get
        {
            lock (_gate)
            {
                return _kept.Count;
            }
        }
    }

    /// <summary>Changes the number of running requests that don't close their stream.</summary>
    internal void CountRunning(int change) => Interlocked.Add(ref _running, change);

    /// <summary>Generates a baton.</summary>
    /// <param name="isReplaceable">
    /// Whether a new stream can replace this one, losing only the change counts and the last rowid.
    /// </param>
    internal string NewBaton(bool isReplaceable = false)
    {
        string random = Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(RandomBytes));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{node.Value:x}.{random}{(isReplaceable ? _replaceable : "")}"
        );
    }

    /// <summary>Whether a new stream can replace the one with this baton.</summary>
    internal bool IsReplaceable(string baton) => baton.EndsWith(_replaceable, StringComparison.Ordinal);

    /// <summary>Returns the owner of a portable baton, which must not continue in another database.</summary>
    internal string UserOf(Caller caller) => named is null ? caller.Name : $"{named}:{caller.Name}";

    /// <summary>
    /// Holds a stream until the next request. The stream is closed if the idle timeout elapses first.
    /// </summary>
    internal async ValueTask KeepAsync(string baton, HttpStream stream)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                ITimer idle = time.CreateTimer(_ => Expire(baton), null, IdleMax, Timeout.InfiniteTimeSpan);
                _kept.Add(baton, (stream, idle));
                return;
            }
        }

        await stream.DisposeAsync();
    }

    /// <summary>Records that a cursor response has begun. The caller must call <see cref="EndCursor"/>.</summary>
    /// <param name="baton">The baton sent at the start of the response.</param>
    internal void BeginCursor(string baton)
    {
        lock (_gate)
        {
            _cursors.Add(baton, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }
    }

    /// <summary>
    /// Records that a cursor response has ended. A stream that stays open must already have been passed to
    /// <see cref="KeepAsync"/>.
    /// </summary>
    internal void EndCursor(string baton)
    {
        lock (_gate)
        {
            if (_cursors.Remove(baton, out TaskCompletionSource? ended))
            {
                ended.SetResult();
            }
        }
    }

    /// <summary>Checks out a stream for a request, after any cursor response on that stream has finished.</summary>
    /// <param name="baton">The stream's baton.</param>
    /// <param name="caller">The requesting user.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <exception cref="HranaException">
    /// The stream no longer exists or belongs to another user, or the client isn't reading the cursor response.
    /// </exception>
    internal async ValueTask<HttpStream> TakeAsync(string baton, Caller caller, CancellationToken cancellation)
    {
        TaskCompletionSource? cursor;
        lock (_gate)
        {
            cursor = _cursors.GetValueOrDefault(baton);
        }

        try
        {
            await (cursor?.Task.WaitAsync(CursorMax, time, cancellation) ?? Task.CompletedTask);
        }
        catch (TimeoutException)
        {
            throw new HranaException(
                "STREAM_BUSY",
                "the cursor response on this stream hasn't been fully read; read the rest of the response, then retry"
            )
            {
                Status = 409,
            };
        }

        return Take(baton, caller);
    }

    /// <summary>Checks out a stream for a request.</summary>
    /// <param name="baton">The stream's baton.</param>
    /// <param name="caller">The requesting user.</param>
    /// <exception cref="HranaException">The stream no longer exists or belongs to another user.</exception>
    internal HttpStream Take(string baton, Caller caller)
    {
        lock (_gate)
        {
            if (
                _kept.TryGetValue(baton, out (HttpStream Stream, ITimer Idle) kept)
                && kept.Stream.Client.Caller.IsSameAs(caller)
            )
            {
                _kept.Remove(baton);
                kept.Idle.Dispose();
                return kept.Stream;
            }
        }

        throw Gone(
            OwnerOf(baton) is { } owner && owner != node
                ? $"the stream is on node {owner}, which is unreachable from node {node}; "
                    + "any open transaction is rolled back"
                : "the stream has expired: it was idle for too long, its baton was already used, or the node "
                    + "restarted. Any open transaction was rolled back. "
                    + "If you sent COMMIT, check whether it was applied"
        );
    }

    /// <summary>Closes all streams.</summary>
    public async ValueTask DisposeAsync()
    {
        (HttpStream Stream, ITimer Idle)[] all;
        lock (_gate)
        {
            _isClosed = true;
            all = [.. _kept.Values];
            _kept.Clear();
        }

        foreach ((HttpStream stream, ITimer idle) in all)
        {
            await idle.DisposeAsync();
            await stream.DisposeAsync();
        }
    }

    /// <summary>Returns the node that issued a baton, or null if the baton contains no node id.</summary>
    internal static NodeId? OwnerOf(string? baton) =>
        ulong.TryParse(baton?.Split('.')[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong id)
            ? new NodeId(id)
            : null;

    /// <summary>Creates the error for a stream that no longer exists.</summary>
    /// <remarks>libSQL's server uses the same code, and some clients respond by opening a new stream.</remarks>
    internal static HranaException Gone(string message) => new("STREAM_EXPIRED", message) { Status = 410 };

    private void Expire(string baton)
    {
        HttpStream stream;
        lock (_gate)
        {
            if (!_kept.Remove(baton, out (HttpStream Stream, ITimer Idle) kept))
            {
                return;
            }

            kept.Idle.Dispose();
            stream = kept.Stream;
        }

        // Fire and forget: no caller could act on a failed rollback.
        _ = stream.DisposeAsync().AsTask();
    }
}

/// <summary>A stream over HTTP, together with the SQL texts stored on that stream.</summary>
/// <param name="resources">The resources shared by all streams.</param>
/// <param name="client">The stream's owner.</param>
/// <param name="before">The state carried over from the stream that this one replaces, if any.</param>
internal sealed class HttpStream(HranaResources resources, HranaClient client, PortableState before = default)
    : IAsyncDisposable
{
    private static readonly HranaError Closed = new(
        "the request was not executed because an earlier request closed the stream; "
            + "resend it without a baton to open a new stream",
        "STREAM_CLOSED"
    );

    private readonly HranaTexts _texts = resources.TextsFor(client);

    internal HranaClient Client => client;

    internal HranaStream Stream { get; } = new(resources, client) { Before = before };

    /// <summary>
    /// The state with which another stream can replace this one, or null if this stream isn't replaceable.
    /// </summary>
    internal PortableState? Portable => _texts.IsEmpty ? Stream.Portable : null;

    /// <summary>Whether a request has closed the stream. Later requests fail.</summary>
    internal bool IsClosed { get; private set; }

    /// <summary>Replaces ids with their stored SQL texts.</summary>
    /// <exception cref="HranaException">An id is unknown.</exception>
    internal HranaRequest Resolve(HranaRequest request) => _texts.Resolve(request);

    /// <summary>Runs a request and writes the response or error.</summary>
    internal async ValueTask RespondAsync(HranaRequest request, HranaWriter writer, CancellationToken cancellation)
    {
        // A pipeline's requests can each refer to a long stored text, and fail before they reach the database.
        cancellation.ThrowIfCancellationRequested();
        if (IsClosed)
        {
            writer.WriteError(Closed, 0);
            return;
        }

        IsClosed = request.Kind == HranaKind.CloseStream;
        try
        {
            if (request.Kind == HranaKind.StoreSql)
            {
                _texts.Store(request.Text);
                HranaStream.WriteEmpty(request.Kind, writer, 0);
            }
            else if (request.Kind == HranaKind.CloseSql)
            {
                _texts.Close(request.Text);
                HranaStream.WriteEmpty(request.Kind, writer, 0);
            }
            else
            {
                await Stream.RespondAsync(Resolve(request), writer, 0, cancellation);
            }
        }
        catch (HranaException exception)
        {
            writer.WriteError(HranaError.Of(exception), 0);
        }
    }

    public ValueTask DisposeAsync()
    {
        _texts.Dispose();
        return Stream.DisposeAsync();
    }
}
