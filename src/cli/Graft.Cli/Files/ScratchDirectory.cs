namespace Graft.Cli;

/// <summary>A temporary directory that only its owner can read, deleted on disposal.</summary>
internal sealed class ScratchDirectory : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly string _path;
    private readonly ScratchLease? _lease;
    private readonly ExitCleanup _cleanup;
    private bool _isDisposed;

    /// <summary>Creates the directory in the system's temp directory, and removes the leftovers there.</summary>
    /// <exception cref="FailureException">The temp directory is not writable.</exception>
    internal ScratchDirectory()
    {
        try
        {
            _lease = new ScratchLease();
            _path = _lease.Contents;
            _cleanup = new ExitCleanup(Dispose);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write to the temporary directory '{Path.GetTempPath()}'")
                {
                    Facts = [failed.Message.TrimEnd('.')],
                    Hints = ScratchSpaceFailure.Full.Hints,
                }
            );
        }
    }

    /// <summary>Creates the directory next to an output file, for temporary data as large as that file.</summary>
    /// <exception cref="FailureException">The location is not writable.</exception>
    internal ScratchDirectory(string file)
    {
        _path = NewFile.PartialOf(Path.GetFullPath(file));
        try
        {
            if (!Directory.Exists(Path.GetDirectoryName(_path)))
            {
                throw new DirectoryNotFoundException($"the directory {Path.GetDirectoryName(_path)} does not exist");
            }

            _ = OperatingSystem.IsWindows()
                ? Directory.CreateDirectory(_path)
                : Directory.CreateDirectory(_path, OwnerOnly);
            _cleanup = new ExitCleanup(Dispose);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{file}'") { Facts = [failed.Message.TrimEnd('.')] }
            );
        }
    }

    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        using (_cleanup)
        using (_lease)
        {
            Directory.Delete(_path, recursive: true);
        }
    }

    /// <summary>Creates a subdirectory that only its owner can read, and returns its path.</summary>
    internal string CreateDirectory(string name) =>
        (
            OperatingSystem.IsWindows()
                ? Directory.CreateDirectory(PathOf(name))
                : Directory.CreateDirectory(PathOf(name), OwnerOnly)
        ).FullName;

    internal string PathOf(string name) => Path.Join(_path, name);
}
