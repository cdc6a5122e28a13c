using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Coordination;

/// <summary>Serializes a dictionary's values, whose type can differ between releases. Thread-safe.</summary>
internal sealed class ValueCodec<T>
{
    // Describing a type calls the application's constructors.
    private static readonly ConditionalWeakTable<JsonTypeInfo<T>, ValueCodec<T>> Known = [];

    private readonly LosslessJson<T> _json;
    private readonly JsonTypeInfo<T> _strict;
    private readonly CommandContract _contract;
    private readonly UnsetMarker _unset;

    private ValueCodec(JsonTypeInfo<T> declared)
    {
        _json = new LosslessJson<T>(declared);
        _strict = StrictJson.Of(declared, refusesUnknown: true, RequiredMembers.Declared);
        var shapes = new ShapeBuilder(_strict);
        (_contract, _unset) = (new CommandContract(shapes.Root), new UnsetMarker(shapes));
    }

    internal static ValueCodec<T> For(JsonTypeInfo<T> type) => Known.GetValue(type, static each => new(each));

    /// <summary>Serializes a value, and marks the properties that have their default, as in commands.</summary>
    /// <exception cref="JsonException">The value would not survive a round trip.</exception>
    internal byte[] Write(T value) => _unset.Mark(_json.Write(value), []);

    /// <summary>Deserializes a value, without the properties that the type lacks.</summary>
    /// <exception cref="JsonException">The JSON is not valid for the type.</exception>
    internal T Read(ReadOnlySpan<byte> json) => _json.Read(json);

    /// <summary>
    /// Describes a property that would be lost if a value were read and written back, or returns null. Properties that
    /// have their default, or that the type declares as removed, don't count.
    /// </summary>
    internal string? FindLoss(ReadOnlySpan<byte> json)
    {
        try
        {
            _ = JsonSerializer.Deserialize(_contract.Strip(json, out _), _strict);
            return null;
        }
        catch (JsonException unknown)
        {
            return unknown.Message;
        }
    }
}
