using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Serves <see cref="CallMethod.Backup"/>. Each connection can download one backup at a time.</summary>
/// <remarks>
/// A download keeps a snapshot open between requests, because a second snapshot of the same state may have different
/// bytes.
/// </remarks>
internal sealed class BackupService(NodeRuntime runtime, CancellationToken stopping)
{
    /// <summary>The maximum number of concurrent downloads.</summary>
    internal const int DownloadsMax = 8;

    private const int StartBytes = 1 + sizeof(uint);
    private const byte StaleFlag = 1;
    private const byte ConfirmFlag = 2;
    private const byte PartialFlag = 4;
    private const byte LimitSnapshotsFlag = 8;

    // An abandoned download is closed after one to two of these intervals.
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();

    // The downloads between two requests, by their connection's handshake. A request removes its download meanwhile,
    // and so has exclusive use of that download.
    private readonly Dictionary<Hello, Download> _idle = new(ReferenceEqualityComparer.Instance);
    private int _open;

    /// <inheritdoc cref="RestoredDirectory.Backup"/>
    internal string RestoredFrom { get; init; } = "";

    /// <summary>Encodes the request that starts a download.</summary>
    internal static byte[] EncodeStart(
        bool allowStale,
        TimeSpan readTimeout,
        bool willConfirm = false,
        bool allowPartial = false,
        bool limitSnapshots = false
    )
    {
        byte[] body = new byte[StartBytes];
        body[0] = (byte)(
            (allowStale ? StaleFlag : 0)
            | (willConfirm ? ConfirmFlag : 0)
            | (allowPartial ? PartialFlag : 0)
            | (limitSnapshots ? LimitSnapshotsFlag : 0)
        );
        BinaryPrimitives.WriteUInt32LittleEndian(
            body.AsSpan(1),
            (uint)Math.Min(readTimeout.TotalMilliseconds, int.MaxValue)
        );
        return body;
    }

    /// <summary>Encodes the request that confirms that a downloaded backup is stored and verified.</summary>
    internal static byte[] EncodeConfirmation() => [ConfirmFlag];

    /// <returns>The next chunk, or nothing at the end of the backup.</returns>
    internal async ValueTask<ReadOnlyMemory<byte>> ServeAsync(CallRequest request, CancellationToken cancellation)
    {
        if (request.Body.Span is [ConfirmFlag])
        {
            runtime.Callbacks.BackedUp?.Invoke();
            return default;
        }

        Download download = request.Body.IsEmpty ? Resume(request.Caller) : Start(request.Caller, request.Body.Span);
        byte[] chunk = [];
        try
        {
            using CancellationTokenRegistration abandoned = cancellation.Register(download.Cancel);
            if (await download.Chunks.MoveNextAsync())
            {
                chunk = download.Chunks.Current.ToArray();
            }
            else if (!download.WillBeConfirmed)
            {
                runtime.Callbacks.BackedUp?.Invoke();
            }

            return chunk;
        }
        catch (Exception failure)
            when (failure is not (RejectedException or ReadFailedException or InvariantViolationException)
                && !cancellation.IsCancellationRequested
            )
        {
            // The state machine or the disk failed. Without this, the caller would get a status but no message.
            throw new ReadFailedException(
                RejectReason.None,
                $"{runtime.Identity.Node} failed to create a backup. {failure.Message}"
            );
        }
        finally
        {
            if (chunk.Length == 0 || !TryPause(request.Caller, download))
            {
                await CloseAsync(download);
            }
        }
    }

    private Download Start(Hello caller, ReadOnlySpan<byte> body)
    {
        if (body.Length != StartBytes || body[0] > (StaleFlag | ConfirmFlag | PartialFlag | LimitSnapshotsFlag))
        {
            throw new RejectedException(
                RejectReason.Malformed,
                $"The request body is not a backup request in a format {StableText.UnknownFormat}."
            );
        }

        lock (_gate)
        {
            if (_idle.ContainsKey(caller))
            {
                throw new RejectedException(RejectReason.Malformed, "This connection is already downloading a backup.");
            }

            _open =
                _open < DownloadsMax
                    ? _open + 1
                    : throw new OverloadedException(
                        $"The node is already serving {DownloadsMax} backups.",
                        IdleInterval
                    );
        }

        TimeSpan readTimeout = TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(body[1..]));
        var download = new Download(
            new BackupWriter(runtime, allowStale: (body[0] & StaleFlag) != 0, readTimeout)
            {
                AllowsPartial = (body[0] & PartialFlag) != 0,
                SnapshotTimeout =
                    (body[0] & LimitSnapshotsFlag) != 0 ? WaitTime.Clamp(readTimeout) : Timeout.InfiniteTimeSpan,
            },
            stopping
        )
        {
            WillBeConfirmed = (body[0] & (ConfirmFlag | PartialFlag)) != 0,
        };
        _ = ExpireAsync(caller, download);
        return download;
    }

    private Download Resume(Hello caller)
    {
        lock (_gate)
        {
            return _idle.Remove(caller, out Download? download)
                ? download
                : throw new RejectedException(
                    RejectReason.Malformed,
                    "No backup is in progress on this connection. The download may have been idle for too long."
                );
        }
    }

    private bool TryPause(Hello caller, Download download)
    {
        lock (_gate)
        {
            download.WasUsed = true;
            return !download.Cancellation.IsCancellationRequested && _idle.TryAdd(caller, download);
        }
    }

    private async Task ExpireAsync(Hello caller, Download download)
    {
        CancellationToken ended = download.Cancellation.Token;
        while (!ended.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(IdleInterval, runtime.Clock.Time, ended);
            }
            catch (OperationCanceledException)
            {
                // The download has ended, or the node is stopping.
            }

            bool isExpired;
            lock (_gate)
            {
                isExpired =
                    (ended.IsCancellationRequested || !download.WasUsed)
                    && _idle.GetValueOrDefault(caller) == download
                    && _idle.Remove(caller);
                download.WasUsed = false;
            }

            if (isExpired)
            {
                await CloseAsync(download);
            }
        }
    }

    private async Task CloseAsync(Download download)
    {
        await download.DisposeAsync();
        lock (_gate)
        {
            _open--;
        }
    }

    private sealed class Download : IAsyncDisposable
    {
        internal Download(BackupWriter writer, CancellationToken stopping)
        {
            Cancellation = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            Chunks = writer.ProduceAsync(Cancellation.Token).GetAsyncEnumerator(CancellationToken.None);
        }

        internal CancellationTokenSource Cancellation { get; }

        internal IAsyncEnumerator<ReadOnlyMemory<byte>> Chunks { get; }

        internal bool WillBeConfirmed { get; init; }

        /// <summary>Whether a request was served since the last idle check.</summary>
        internal bool WasUsed { get; set; }

        public ValueTask DisposeAsync()
        {
            Cancel();
            Cancellation.Dispose();
            return Chunks.DisposeAsync();
        }

        // A separate method, because in an async method the analyzers require CancelAsync, which runs the callbacks
        // outside the node's scheduling context.
        internal void Cancel() => Cancellation.Cancel();
    }
}
