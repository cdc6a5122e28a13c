using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>
/// Serializes values as JSON, and rejects any value that would not survive the round trip, because readers would get a
/// different value.
/// </summary>
/// <remarks>
/// Data would be lost, for example, with a derived type without <c>[JsonDerivedType]</c>, a property that cannot be
/// set, or a field. Reading also fails for a value that was written before a property was renamed, because that
/// property's data would be lost. A value that only lacks a property, or only has one that the type no longer has, is
/// read without that property. Thread-safe.
/// </remarks>
/// <typeparam name="T">The declared type of the values.</typeparam>
public sealed class LosslessJson<T>
{
    private readonly JsonTypeInfo<T> _type;
    private readonly JsonTypeInfo<T> _complete;
    private readonly JsonRoundTripChecker _losses;

    /// <summary>Creates a serializer from a type's JSON metadata.</summary>
    /// <param name="type">The JSON metadata for writing and reading values.</param>
    public LosslessJson(JsonTypeInfo<T> type)
        : this(type, StrictJson.Of(type, refusesUnknown: true, RequiredMembers.Declared)) =>
        _complete = StrictJson.Of(type, refusesUnknown: false, RequiredMembers.All);

    /// <param name="declared">The application's metadata, used to detect losses.</param>
    /// <param name="type">The metadata used to write and read values.</param>
    internal LosslessJson(JsonTypeInfo<T> declared, JsonTypeInfo<T> type) =>
        (_losses, _type, _complete) = (new JsonRoundTripChecker(declared), type, type);

    /// <summary>Serializes a value.</summary>
    /// <param name="value">The value. Must not be null.</param>
    /// <exception cref="JsonException">
    /// Part of the value would be lost. The message names the member and the fix.
    /// </exception>
    public byte[] Write(T value) =>
        value is null
            ? throw new JsonException("The value must not be null.")
            : Write(value, "cannot be written, because it would not survive a JSON round trip");

    /// <summary>Deserializes a value.</summary>
    /// <param name="json">
    /// The output of <see cref="Write(T)"/>, possibly from another version of the application.
    /// </param>
    /// <exception cref="JsonException">
    /// The JSON is not valid for this type, or some of the data would be lost. The message explains the fix.
    /// </exception>
    public T Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return Read(json, _type);
        }
        catch (JsonException unknown)
        {
            try
            {
                // Accept extra properties if the JSON also has all of the type's properties.
                return Read(json, _complete);
            }
            catch (JsonException missing) when (missing.Message != unknown.Message)
            {
                throw new JsonException(
                    $"{unknown.Message} {missing.Message} If a property of {typeof(T).Name} was renamed, use "
                        + "[JsonPropertyName] to keep the old name.",
                    unknown
                );
            }
        }
    }

    /// <summary>
    /// Describes the data that a value lost in the round trip and the fix, or returns null if nothing was lost.
    /// </summary>
    internal string? FindLoss(object sent, object? read) => _losses.Find(sent, read);

    /// <param name="value">The value. Must not be null.</param>
    /// <param name="refusal">The phrase that follows the type name in the error message if data would be lost.</param>
    internal byte[] Write(T value, string refusal)
    {
        byte[] bytes;
        T? read;
        try
        {
            bytes = JsonSerializer.SerializeToUtf8Bytes(value, _type);
            read = JsonSerializer.Deserialize(bytes, _type);
        }
#pragma warning disable CA1031 // The application's converters and constructors may throw anything.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            throw new JsonException(
                $"The {value!.GetType().Name} value {refusal}. "
                    + (ExplainLoss(value) ?? $"Serialization or deserialization failed: {exception.Message}"),
                exception
            );
        }

        return (read is null ? "The value deserializes to null." : FindLoss(value!, read)) is { } lost
            ? throw new JsonException($"The {value!.GetType().Name} value {refusal}. {lost}")
            : bytes;
    }

    private static T Read(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type)
                ?? throw new JsonException($"Expected a value of type {typeof(T).Name}, but the JSON is null.");
        }
        catch (NotSupportedException exception)
        {
            throw new JsonException(
                $"The JSON cannot be deserialized as {typeof(T).Name}. {exception.Message}",
                exception
            );
        }
    }

    // If a value can't be deserialized at all, the loss check often finds a cause that is easier to fix.
    private string? ExplainLoss(T value)
    {
        try
        {
            return FindLoss(value!, null);
        }
#pragma warning disable CA1031 // This only adds detail to an existing error.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }
}
