namespace Graft;

/// <summary>
/// The base class for failed calls. Each derived type defines what the caller may assume about the outcome.
/// </summary>
public abstract class GraftException : Exception
{
    /// <param name="message">A description of the failure and of what the caller may assume.</param>
    protected GraftException(string message)
        : base(message) { }

    /// <param name="message">A description of the failure and of what the caller may assume.</param>
    /// <param name="inner">The underlying exception.</param>
    protected GraftException(string message, Exception inner)
        : base(message, inner) { }
}
