using System.Threading.Channels;

namespace Graft.LibraryBench;

/// <summary>Combines the commands of waiting callers into one call, for a library that accepts a batch.</summary>
internal sealed class SharedCalls
{
    private const int CallsInFlight = 2;
    private const int BatchMax = 1000;

    private readonly Channel<Write> _waiting = Channel.CreateUnbounded<Write>();
    private readonly Func<List<byte[]>, Task> _writeBatch;

    internal SharedCalls(Func<List<byte[]>, Task> writeBatch)
    {
        _writeBatch = writeBatch;
        for (int i = 0; i < CallsInFlight; i++)
        {
            _ = Task.Run(RunAsync);
        }
    }

    internal Task WriteAsync(byte[] command)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting.Writer.TryWrite(new Write(command, done));
        return done.Task;
    }

    private async Task RunAsync()
    {
        while (true)
        {
            List<Write> batch = [await _waiting.Reader.ReadAsync()];
            while (batch.Count < BatchMax && _waiting.Reader.TryRead(out Write next))
            {
                batch.Add(next);
            }

            try
            {
                await _writeBatch(batch.ConvertAll(static each => each.Command));
                batch.ForEach(static each => each.Done.SetResult());
            }
#pragma warning disable CA1031 // The exception is passed on to the callers.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                batch.ForEach(each => each.Done.SetException(failure));
            }
        }
    }

    private readonly record struct Write(byte[] Command, TaskCompletionSource Done);
}
