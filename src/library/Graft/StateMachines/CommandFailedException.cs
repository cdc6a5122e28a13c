namespace Graft;

/// <summary>
/// Identifies the command in a batch at which a state machine failed. The applier adds the remaining details.
/// </summary>
internal sealed class CommandFailedException(int position, Exception cause) : Exception(cause.Message, cause)
{
    internal int Position => position;
}
