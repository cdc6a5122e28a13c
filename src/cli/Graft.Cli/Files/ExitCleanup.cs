namespace Graft.Cli;

/// <summary>Deletes temporary data if the process exits before this object is disposed.</summary>
/// <remarks>
/// SQLite's check of a large database can't be canceled, so it may outlast the time that a command gets after a signal.
/// </remarks>
internal sealed class ExitCleanup : IDisposable
{
    private readonly Action _delete;

    internal ExitCleanup(Action delete)
    {
        _delete = delete;
        AppDomain.CurrentDomain.ProcessExit += OnExit;
    }

    public void Dispose() => AppDomain.CurrentDomain.ProcessExit -= OnExit;

    private void OnExit(object? sender, EventArgs arguments)
    {
        try
        {
            _delete();
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // The command is deleting the data too, or the system doesn't allow deleting an open file.
        }
    }
}
