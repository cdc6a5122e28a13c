namespace Graft;

/// <summary>
/// The exception that is thrown when a cluster recovery is refused. The surviving node's terms, votes, entries and
/// configurations are unchanged.
/// </summary>
public sealed class RecoveryRefusedException : GraftException
{
    internal RecoveryRefusedException(string message)
        : base(message) { }
}
