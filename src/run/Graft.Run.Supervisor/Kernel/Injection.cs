namespace Graft.Run.Supervisor;

/// <summary>System calls that a thread of the application makes for the supervisor, within one of its own.</summary>
internal abstract class Injection
{
    /// <summary>The result of the latest call. The application receives the final value.</summary>
    internal long Result { get; set; }

    /// <summary>Whether the thread repeats its own call afterwards, instead of receiving a result.</summary>
    internal virtual bool PrecedesCall => false;

    /// <summary>Yields each call after the previous one has returned. Runs on the tracer's thread.</summary>
    /// <param name="original">The registers of the application's own call.</param>
    internal abstract IEnumerable<Registers> ListCalls(Registers original);
}
