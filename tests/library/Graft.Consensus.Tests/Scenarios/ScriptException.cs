namespace Graft.Consensus.Tests.Scenarios;

/// <summary>Thrown for an invalid script. The message gives the file, the line and the problem.</summary>
public sealed class ScriptException : Exception
{
    public ScriptException() { }

    public ScriptException(string message)
        : base(message) { }

    public ScriptException(string message, Exception innerException)
        : base(message, innerException) { }
}
