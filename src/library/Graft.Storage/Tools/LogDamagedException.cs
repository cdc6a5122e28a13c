namespace Graft.Storage;

/// <summary>
/// Thrown when a requested entry can't be read from a log. The message names the entry and the reason. Entries returned
/// earlier are intact.
/// </summary>
public sealed class LogDamagedException : Exception
{
    internal LogDamagedException(string message)
        : base(message) { }
}
