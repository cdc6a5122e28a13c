namespace Graft;

/// <summary>The state machine threw an exception while executing a query. Nothing was changed.</summary>
public sealed class QueryFailedException : GraftException
{
    /// <summary>Creates the exception on the node that ran the query.</summary>
    /// <param name="cause">The exception that the state machine threw.</param>
    public QueryFailedException(Exception cause)
        : base((cause ?? throw new ArgumentNullException(nameof(cause))).Message, cause) { }

    /// <summary>Creates the exception for a remote caller, which receives only the message.</summary>
    /// <param name="message">The message of the state machine's exception.</param>
    public QueryFailedException(string message)
        : base(message) { }
}
