using System.Buffers;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>The accepting side of a peer connection. Receives message batches and replies to pings.</summary>
internal sealed class PeerReceiver
{
    private readonly Endpoint _endpoint;
    private readonly IConnection _connection;
    private readonly MessageEnds _ends;
    private readonly PeerRecord _record;
    private readonly ulong _features;
    private readonly List<PeerMessage> _decoded = [];
    private readonly Lock _gate = new();
    private readonly byte[] _pong = new byte[PongBody.Size];
    private bool _isRetired;

    internal PeerReceiver(Endpoint endpoint, IConnection connection, Hello hello, PeerRecord peerRecord)
    {
        _features = hello.Features;
        (_endpoint, _connection, _record) = (endpoint, connection, peerRecord);
        _record.HeardAt = AcceptedAt = endpoint.Time.GetTimestamp();
        _ends = new MessageEnds(hello.Cluster, hello.Node!.Value, endpoint.Options.Node, hello.Incarnation);
    }

    internal NodeId Node => _ends.From;

    internal PeerRecord Record => _record;

    /// <summary>The timestamp at which the connection was accepted.</summary>
    internal long AcceptedAt { get; }

    /// <summary>The timestamp at which bytes were last received.</summary>
    internal long HeardAt => _record.HeardAt;

    internal Incarnation Incarnation => _ends.FromIncarnation;

    internal bool IsRetired
    {
        get
        {
            lock (_gate)
            {
                return _isRetired;
            }
        }
    }

    /// <summary>Stops delivery from this connection. No message is delivered after this method returns.</summary>
    internal void Retire()
    {
        lock (_gate)
        {
            _isRetired = true;
        }

        _connection.Abort();
    }

    /// <returns>The error that closed the connection, or null if the peer disconnected normally.</returns>
    internal async Task<string?> RunAsync(FrameReader reader, ByteBudget unfinished, Predicate<PeerReceiver> confirm)
    {
        using var fragments = new FragmentBuffer(unfinished);
        using var watch = new ConnectionWatch(_endpoint.Time, _connection, _endpoint.Options.SilenceMax);
        string? error = null;
        bool isConfirmed = false;
        reader.OnBytes = () =>
        {
            watch.Touch();
            _record.HeardAt = _endpoint.Time.GetTimestamp();
        };
        while (error is null && await reader.MoveNextAsync())
        {
            if (!isConfirmed && reader.Header.Type != FrameType.Ping)
            {
                isConfirmed = confirm(this);
                if (!isConfirmed)
                {
                    break;
                }

                _endpoint.OnFeatures?.Invoke(Node, _features);
            }

            switch (reader.Header.Type)
            {
                case FrameType.Ping:
                    error = await SendPongAsync(reader.Header.Id);
                    break;
                case FrameType.Durable:
                    _record.RecordDurable(reader.Header.Id);
                    break;
                case FrameType.Batch:
                    error = Receive(reader.IsDiscarded ? null : reader.Body);
                    break;
                case FrameType.Fragment:
                    error = ReceiveFragment(fragments, reader);
                    break;
                default:
                    error =
                        $"The peer sent an unexpected frame of type {reader.Header.Type} on an inbound "
                        + "peer connection.";
                    break;
            }
        }

        InlineWork.End();
        return watch.HasExpired
            ? "The connection timed out: the peer sent no data for "
                + $"{_endpoint.Options.SilenceMax.TotalSeconds:0.###} s."
            : error ?? reader.Error;
    }

    private async ValueTask<string?> SendPongAsync(ulong ping)
    {
        try
        {
            PongBody.Write(_pong, _endpoint.Time.GetUtcNow());
            ulong number = _endpoint.AcknowledgesPing?.Invoke(Node) == false ? 0 : ping;
            await Dialer.WriteFrameAsync(_connection.Output, FrameType.Pong, number, _pong);
            return null;
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            return exception.Message;
        }
    }

    private string? ReceiveFragment(FragmentBuffer fragments, FrameReader reader)
    {
        if (!fragments.TryAdd(reader.Header.Id, reader.Body))
        {
            return "The peer sent a fragment that doesn't match the length of its message batch.";
        }

        if (!fragments.IsComplete)
        {
            return null;
        }

        string? error = Receive(fragments.Batch);
        fragments.Clear();
        return error;
    }

    // The batch is null if it was discarded.
    private string? Receive(ReadOnlySequence<byte>? batch)
    {
        if (batch is not { } body)
        {
            ReportDropped("A message batch was dropped because too many large batches are being received at once.");
            return null;
        }

        InlineWork.MarkOwnEvent();
        using (InlineWork.GatherInEvent())
        {
            return HandleBatch(body);
        }
    }

    // Decodes the whole batch before delivering any message, so that a malformed batch has no effect.
    private string? HandleBatch(in ReadOnlySequence<byte> body)
    {
        if (body.IsEmpty)
        {
            return null;
        }

        // Check the limit before counting this batch. Otherwise a batch larger than the limit would be dropped and
        // retransmitted forever.
        bool isFull = _endpoint.Pool.HeldBytes > _endpoint.Options.ReceivedBytesMax;
        Block block = _endpoint.Pool.Open((int)body.Length);
        body.CopyTo(block.Memory.Span);
        bool isValid = TryDecode(block, _ends, _endpoint.Pool, _decoded);
        if (isValid)
        {
            Deliver(isFull);
        }
        else
        {
            ReleaseAll();
        }

        block.Release();
        return isValid ? null : "The peer sent a malformed message batch.";
    }

    /// <summary>
    /// Decodes all messages of a batch. Never throws, even on malformed input. On failure, the list contains the
    /// messages decoded so far.
    /// </summary>
    internal static bool TryDecode(Block block, in MessageEnds ends, BlockPool pool, List<PeerMessage> into)
    {
        var reader = new WireReader(block.Memory.Span);
        while (reader.Remaining > 0 && !reader.HasFailed && into.Count < WireLimits.MessagesMax)
        {
            PeerMessage message = pool.RentMessage();
            message.Begin(block);
            into.Add(message);
            MessageCodec.Read(ref reader, block.Memory, ends, message);
        }

        return !reader.HasFailed && reader.Remaining == 0;
    }

    private void Deliver(bool isFull)
    {
        lock (_gate)
        {
            foreach (PeerMessage message in _decoded)
            {
                if (_isRetired)
                {
                    message.Release();
                }
                else if (isFull && message.Entries.Length > 0)
                {
                    message.Release();
                    ReportDropped(
                        "Log entries from a peer were dropped because too many received entries are waiting "
                            + "to be processed."
                    );
                }
                else
                {
                    _endpoint.Host.Received(message);
                }
            }
        }

        _decoded.Clear();
    }

    private void ReportDropped(string reason) =>
        _endpoint.Host.Happened(
            new NetworkEvent(NetworkEventKind.AppendDropped, _connection.RemoteName, _ends.From, reason)
        );

    private void ReleaseAll()
    {
        foreach (PeerMessage message in _decoded)
        {
            message.Release();
        }

        _decoded.Clear();
    }
}
