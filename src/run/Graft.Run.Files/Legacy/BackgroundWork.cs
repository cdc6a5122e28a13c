#pragma warning disable RS0030 // This class exists to run a thread. Simulations run inline.

using System.Runtime.ExceptionServices;

namespace Graft.Run.Files;

/// <summary>Runs one task at a time on a background thread, or inline in a simulation.</summary>
internal sealed class BackgroundWork(string name, bool inline) : IDisposable
{
    private CancellationTokenSource? _cancellation;
    private Thread? _thread;
    private ExceptionDispatchInfo? _failure;
    private volatile bool _isBusy;

    internal bool IsIdle => !_isBusy;

    public void Dispose() => Stop();

    internal void Start(Action<CancellationToken> work)
    {
        if (inline)
        {
            work(CancellationToken.None);
            return;
        }

        var source = new CancellationTokenSource();
        _cancellation = source;
        _isBusy = true;
        _thread = new Thread(() => Run(work, source.Token)) { Name = name, IsBackground = true };
        _thread.UnsafeStart();
    }

    /// <summary>Cancels the running task and waits for it to exit.</summary>
    internal void Stop()
    {
        _cancellation?.Cancel();
        _thread?.Join();
        _cancellation?.Dispose();
        (_cancellation, _thread) = (null, null);
    }

    /// <summary>Rethrows the exception of a failed task, if any.</summary>
    internal void ThrowIfFailed() => Volatile.Read(ref _failure)?.Throw();

    private void Run(Action<CancellationToken> work, CancellationToken cancellation)
    {
        try
        {
            work(cancellation);
        }
        catch (OperationCanceledException)
        {
            // The work is restarted later.
        }
#pragma warning disable CA1031 // Rethrown by the next ThrowIfFailed.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Volatile.Write(ref _failure, ExceptionDispatchInfo.Capture(failure));
        }
        finally
        {
            _isBusy = false;
        }
    }
}
