using System.Buffers;

namespace Graft;

/// <summary>Serializes the commands or the results of a typed state machine in a format other than JSON.</summary>
/// <remarks>
/// Implementations must be thread-safe. The log keeps commands across restarts and upgrades, so later versions of the
/// application must be able to deserialize what earlier versions wrote. Graft can't tell which commands the other
/// members can read, so during a rolling deployment, a new version must write only what the old version reads. For
/// example, omit a new field while it is unset, and never change the default that an omitted field stands for.
/// </remarks>
/// <typeparam name="T">The type of the commands or results.</typeparam>
public interface IGraftSerializer<T>
{
    /// <summary>Writes a value.</summary>
    /// <param name="value">The value. A command is never null.</param>
    /// <param name="destination">The buffer to write to, which must not be used after the method returns.</param>
    void Serialize(T value, IBufferWriter<byte> destination);

    /// <summary>Reads a value. The same bytes must result in an equal value on every node.</summary>
    /// <remarks>
    /// Throw an exception if any part of the bytes can't be read, such as a field that a newer version added. The
    /// command is then rejected or, if already committed, halts this node until the application is updated. A node that
    /// ignored the field would silently diverge from the others.
    /// </remarks>
    /// <param name="source">The output of <see cref="Serialize"/>, or arbitrary bytes from a remote client.</param>
    /// <returns>The value.</returns>
    T Deserialize(ReadOnlySpan<byte> source);
}
