namespace Graft;

/// <summary>
/// Runs one external program. All operating system access by an external state machine goes through this interface.
/// </summary>
internal interface IProgramHost
{
    /// <summary>Runs the program to completion, with one argument in addition to the configured ones.</summary>
    /// <param name="argument">The additional argument.</param>
    /// <param name="cancellation">Kills the program.</param>
    /// <exception cref="ExternalProgramException">
    /// The program could not be started, was killed, timed out or wrote too much output.
    /// </exception>
    ValueTask<ProgramEnd> RunAsync(string argument, CancellationToken cancellation);

    /// <summary>Starts the program as a long-lived process.</summary>
    /// <exception cref="ExternalProgramException">The program could not be started.</exception>
    IProgram Start();
}
