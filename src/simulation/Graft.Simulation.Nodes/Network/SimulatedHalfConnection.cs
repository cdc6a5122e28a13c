using System.IO.Pipelines;

namespace Graft.Simulation.Nodes;

/// <summary>
/// One direction of a connection: the data written at one end, and the data that has arrived at the other.
/// </summary>
internal sealed class SimulatedHalfConnection(SimulatedNetwork network, string from, string target)
{
    private static readonly PipeOptions Options = new(useSynchronizationContext: true);

    private readonly Pipe _sent = new(Options);
    private readonly Pipe _arrived = new(Options);
    private readonly TaskCompletionSource _drained = new();
    private bool _isFlushing;
    private bool _isSenderOver;
    private bool _isReceiverOver;

    internal string From => from;

    internal string Target => target;

    internal PipeWriter Writer => _sent.Writer;

    internal PipeReader Reader => _arrived.Reader;

    /// <summary>Completes once all data sent before the sender closed has arrived or can no longer arrive.</summary>
    internal Task DrainedAsync() => _drained.Task;

    /// <summary>Closes the sending side. Data already sent is still delivered.</summary>
    internal void EndSender()
    {
        _isSenderOver = true;
        _sent.Writer.CancelPendingFlush();
        _sent.Writer.Complete();
    }

    /// <summary>Closes the receiving side, discarding data that has arrived.</summary>
    internal void EndReceiver()
    {
        _isReceiverOver = true;
        if (_isFlushing)
        {
            _arrived.Writer.CancelPendingFlush();
        }
        else
        {
            CompleteArrived(new IOException("The connection was reset."));
        }
    }

    internal async Task PumpAsync(CancellationToken over)
    {
        try
        {
            bool isEnd = false;
            while (!isEnd)
            {
                ReadResult read = await _sent.Reader.ReadAsync(CancellationToken.None);
                int length = (int)read.Buffer.Length;
                if (length > 1 && network.Random.Chance(network.Options.SplitPerMille))
                {
                    length = network.Random.Next(1, length - 1);
                }

                byte[] chunk = System.Buffers.BuffersExtensions.ToArray(read.Buffer.Slice(0, length));
                bool isAll = length == read.Buffer.Length;
                _sent.Reader.AdvanceTo(read.Buffer.GetPosition(length));
                isEnd = isAll && (read.IsCompleted || _isSenderOver);
                if (length > 0 || isEnd)
                {
                    await network.TravelAsync(from, target, over);
                }

                if (length > 0)
                {
                    await DeliverAsync(chunk);
                }
            }

            if (!_isSenderOver)
            {
                // A half-close: the sender has finished writing, but may keep reading.
                CompleteArrived(null);
            }
        }
        catch (OperationCanceledException)
        {
            // The connection was closed, and data in transit is lost.
        }

        _drained.TrySetResult();
        CompleteSent();
    }

    // Separate methods, because inside async methods the analyzers demand the equivalent async calls.
    private void CompleteArrived(Exception? exception) => _arrived.Writer.Complete(exception);

    private void CompleteSent() => _sent.Reader.Complete(new IOException("The connection was reset."));

    private async Task DeliverAsync(byte[] chunk)
    {
        if (_isReceiverOver)
        {
            return;
        }

        System.Buffers.BuffersExtensions.Write(_arrived.Writer, chunk);
        _isFlushing = true;
        await _arrived.Writer.FlushAsync(CancellationToken.None);
        _isFlushing = false;
        if (_isReceiverOver)
        {
            CompleteArrived(new IOException("The connection was reset."));
        }
    }
}
