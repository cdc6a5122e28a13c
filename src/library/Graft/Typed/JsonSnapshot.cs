using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>
/// Implements <c>Save</c> and <c>Load</c> of a typed state machine with JSON, and throws where
/// <see cref="JsonSerializer"/> would silently lose a part of the state. Thread-safe.
/// </summary>
/// <remarks>
/// The names are those that <see cref="JsonSerializer"/> writes by default, so each reads the other's snapshots. As in
/// commands, a release ignores a property that it doesn't know only while the property has its declared default.
/// </remarks>
public static class JsonSnapshot
{
    private const string Reflection =
        "Uses reflection-based JSON serialization. Pass a source-generated JsonTypeInfo instead.";

    /// <summary>Writes a state.</summary>
    /// <param name="snapshot">The stream that was passed to <c>Save</c>.</param>
    /// <param name="state">The entire state.</param>
    /// <typeparam name="T">The type of the state.</typeparam>
    /// <exception cref="JsonException">
    /// Loading would not restore a part of the state. The message names the member and the fix.
    /// </exception>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static void Save<T>(Stream snapshot, T state) =>
        Save(snapshot, state, JsonSerializerOptions.Default.GetTypeInfo<T>());

    /// <inheritdoc cref="Save{T}(Stream, T)"/>
    /// <param name="snapshot">The stream that was passed to <c>Save</c>.</param>
    /// <param name="state">The entire state.</param>
    /// <param name="type">The JSON metadata of the state, which may be source-generated.</param>
    public static void Save<T>(Stream snapshot, T state, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        ArgumentNullException.ThrowIfNull(type);
        snapshot.Write(SnapshotCodec<T>.For(type).Write(state));
    }

    /// <summary>Reads a state that this or another release of the application has saved.</summary>
    /// <param name="snapshot">The stream that was passed to <c>Load</c>.</param>
    /// <typeparam name="T">The type of the state.</typeparam>
    /// <exception cref="JsonException">
    /// The type can't hold a part of the snapshot, or requires a property that the snapshot lacks. Let the exception
    /// propagate, so that the node halts instead of serving an incomplete state.
    /// </exception>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static T Load<T>(Stream snapshot) => Load(snapshot, JsonSerializerOptions.Default.GetTypeInfo<T>());

    /// <inheritdoc cref="Load{T}(Stream)"/>
    /// <param name="snapshot">The stream that was passed to <c>Load</c>.</param>
    /// <param name="type">The JSON metadata of the state, which may be source-generated.</param>
    public static T Load<T>(Stream snapshot, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        ArgumentNullException.ThrowIfNull(type);
        using var json = new MemoryStream();
        snapshot.CopyTo(json);
        T state = SnapshotCodec<T>.For(type).Read(json.GetBuffer().AsSpan(0, (int)json.Length));

        // Nothing was lost, so the node needn't search for lost properties.
        (snapshot as SampledStream)?.DiscardSample();
        return state;
    }
}
