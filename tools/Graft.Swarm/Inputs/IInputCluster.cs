namespace Graft.Swarm;

/// <summary>Three nodes that replicate the inputs of a script.</summary>
internal interface IInputCluster : IDisposable
{
    /// <summary>The node that has committed every input.</summary>
    InputMachine First { get; }

    /// <summary>The number of inputs that the other nodes have not applied yet.</summary>
    int Pending { get; }

    /// <summary>Applies and commits a command on the first node.</summary>
    /// <returns>The result.</returns>
    ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> command, ulong number);

    /// <summary>
    /// Brings the other nodes up to date, with the step's restart or snapshot, and compares all states.
    /// </summary>
    /// <exception cref="InputFault">The nodes differ.</exception>
    void CatchUp(InputStep step);
}
