using Graft.Storage;

namespace Graft.Archive;

/// <summary>Runs calls to a disk that may hang, such as a network mount whose server is down.</summary>
/// <param name="place">The directory, for error messages.</param>
/// <param name="time">The clock.</param>
internal sealed class FolderCalls(string place, TimeProvider time) : IDisposable
{
    /// <summary>How long a caller waits before the call is reported as timed out.</summary>
    internal static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    // A hung call blocks its thread. Further calls wait here instead of using more threads.
    private readonly SemaphoreSlim _free = new(4);

    /// <summary>
    /// Runs a call on another thread. The call may keep running after the caller has received a timeout.
    /// </summary>
    internal async Task<T> RunAsync<T>(string name, Func<T> call, CancellationToken cancellation)
    {
        using var patience = new CancellationTokenSource(CallTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellation);
        try
        {
            await _free.WaitAsync(either.Token);
            return await RunAndFreeAsync(call).WaitAsync(either.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new ArchiveException(
                ArchiveError.Slow,
                $"{place} hasn't answered for {CallTimeout.TotalSeconds:0} s. "
                    + "Is its disk or its file server all right?"
            )
            {
                Object = name,
            };
        }
        catch (DiskException failed)
        {
            throw Explain(name, failed);
        }
    }

    public void Dispose() => _free.Dispose();

#pragma warning disable RS0030 // A hung disk must not block the node. Simulations use a different store.
    private Task<T> RunAndFreeAsync<T>(Func<T> call) =>
        Task.Run(() =>
        {
            try
            {
                return call();
            }
            finally
            {
                try
                {
                    _free.Release();
                }
                catch (ObjectDisposedException)
                {
                    // The store was disposed while this call was hung.
                }
            }
        });
#pragma warning restore RS0030

    private ArchiveException Explain(string name, DiskException failed) =>
        failed.Error switch
        {
            DiskError.NotFound => ArchiveException.NotFound(place, name, failed),
            DiskError.NoSpace => New(
                ArchiveError.Full,
                $"{place} has no space left. Free some, or give it a larger disk.",
                name,
                failed
            ),
            DiskError.Denied => New(
                ArchiveError.Refused,
                $"Graft may not write to {place}. Give the folder to the user that runs Graft. {failed.Message}",
                name,
                failed
            ),
            _ => New(
                ArchiveError.Away,
                $"{place} can't be read or written. Look at its disk. {failed.Message}",
                name,
                failed
            ),
        };

    private static ArchiveException New(ArchiveError error, string message, string name, DiskException failed) =>
        new(error, message, failed) { Object = name };
}
