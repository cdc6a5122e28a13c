namespace Graft.Sqlite;

/// <summary>
/// An executor's scratch files. No operation on them waits for disk space, and all fail once the executor is stopped.
/// </summary>
internal sealed class ExecutorFiles(ExecutorHost host)
{
    private readonly List<ConnectionFactory> _opened = [];

    internal StopFlag Stop { get; } = new();

    /// <summary>The file in which a replacement of the database is prepared.</summary>
    internal IncomingFile Replacement { get; } = IncomingFile.ScratchOf(host.Files);

    /// <summary>The hashes of the files that were written since <see cref="ForgetFailures"/>.</summary>
    internal ScratchHashes Hashes { get; } = new();

    /// <summary>Whether a file operation has failed in a factory opened since <see cref="ForgetFailures"/>.</summary>
    internal bool SawFailure => _opened.Exists(static factory => factory.SawFailure);

    /// <summary>Whether such an operation failed because the disk was full.</summary>
    internal bool SawFullDisk { get; private set; }

    /// <summary>Creates a connection factory, which the caller must dispose.</summary>
    internal ConnectionFactory Open(Engine engine)
    {
        ConnectionFactory factory = host.OpenFiles(engine);
        factory.Writer.OnDiskFull = () =>
        {
            SawFullDisk = true;
            return false;
        };
        (factory.Stop, factory.Hashes, factory.Extensions) = (Stop, Hashes, host.Extensions);
        _opened.Add(factory);
        return factory;
    }

    internal void ForgetFailures()
    {
        _opened.Clear();
        Hashes.Clear();
        SawFullDisk = false;
    }
}
