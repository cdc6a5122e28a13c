namespace Graft.Swarm;

/// <summary>Thrown when plain SQLite hits a bug of its own that Graft works around. The script stops there.</summary>
internal sealed class PlainFault : Exception
{
    public PlainFault() { }

    public PlainFault(string message)
        : base(message) { }

    public PlainFault(string message, Exception innerException)
        : base(message, innerException) { }
}
