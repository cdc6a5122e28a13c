using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Graft.Tests;

/// <summary>Results are replicated state, so the fast path for integers must match the serializer.</summary>
public sealed class JsonIntegerTests
{
    [Theory]
    [InlineData(JsonNumberHandling.Strict, false, true)]
    [InlineData(JsonNumberHandling.AllowReadingFromString, false, true)]
    [InlineData(JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.WriteAsString, false, false)]
    [InlineData(JsonNumberHandling.Strict, true, false)]
    public void A_result_has_the_bytes_of_the_serializer(JsonNumberHandling numbers, bool hasConverter, bool isPlain)
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Default) { NumberHandling = numbers };
        if (hasConverter)
        {
            options.Converters.Add(new Inverting());
        }

        Assert.Equal(isPlain, JsonInteger.IsPlain(options.GetTypeInfo<long>()));
        Check(options, long.MinValue, -1, 0, long.MaxValue);
        Check(options, int.MinValue, -1, 0, int.MaxValue);
        Check<long?>(options, null, 1);
    }

    [Theory]
    [InlineData("")]
    [InlineData("1.5")]
    [InlineData("2147483648")]
    public void A_result_that_is_not_an_int_is_rejected(string json) =>
        Assert.Throws<JsonException>(() =>
            Codec<int>(JsonSerializerOptions.Default).ReadResult(new WriteResult(default, Encoding.UTF8.GetBytes(json)))
        );

    private static JsonCodec<string, T> Codec<T>(JsonSerializerOptions options) =>
        new(options.GetTypeInfo<string>(), options.GetTypeInfo<T>());

    private static void Check<T>(JsonSerializerOptions options, params T[] values)
    {
        JsonCodec<string, T> codec = Codec<T>(options);
        foreach (T value in values)
        {
            byte[] bytes = codec.WriteResult(value);
            Assert.Equal(JsonSerializer.SerializeToUtf8Bytes(value, options), bytes);
            Assert.Equal(value, codec.ReadResult(new WriteResult(default, bytes)));
        }
    }

    private sealed class Inverting : JsonConverter<long>
    {
        public override long Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ~reader.GetInt64();

        public override void Write(Utf8JsonWriter writer, long value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(~value);
    }
}
