namespace Graft;

/// <summary>The parts of large effects, produced one at a time. The executor owns their resources.</summary>
internal interface IEffectsParts
{
    /// <summary>An upper bound on the total size of the parts, for the check of free disk space.</summary>
    long BytesMax { get; }

    /// <summary>Produces the next part. Throws as <see cref="ICommandExecutor.Execute"/> does.</summary>
    /// <param name="part">A buffer of the maximum part size.</param>
    /// <returns>The part's length, or zero after the last part.</returns>
    int Read(Span<byte> part);
}
