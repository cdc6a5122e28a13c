using Graft.Storage;

namespace Graft.Archive;

/// <summary>Runs calls to a disk that may hang, such as a network mount whose server is down.</summary>
/// <param name="location">The directory, for error messages.</param>
/// <param name="time">The clock.</param>
internal sealed class FolderCalls(string location, TimeProvider time) : IDisposable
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
        using var timeout = new CancellationTokenSource(CallTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            await _free.WaitAsync(linked.Token);
            return await RunAndFreeAsync(call).WaitAsync(linked.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new ArchiveException(
                ArchiveError.Slow,
                $"{location} did not respond within {CallTimeout.TotalSeconds:0} s. Check the disk or file server."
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
            DiskError.NotFound => ArchiveException.NotFound(location, name, failed),
            DiskError.NoSpace => New(
                ArchiveError.Full,
                $"No space left in {location}. Free up disk space or use a larger disk.",
                name,
                failed
            ),
            DiskError.Denied => New(
                ArchiveError.Refused,
                $"Permission denied for {location}. The user that runs Graft must have read and write access to the "
                    + $"directory. {failed.Message}",
                name,
                failed
            ),
            _ => New(
                ArchiveError.Away,
                $"Could not read or write {location}. Check the disk. {failed.Message}",
                name,
                failed
            ),
        };

    private static ArchiveException New(ArchiveError error, string message, string name, DiskException failed) =>
        new(error, message, failed) { Object = name };
}
