using System.Buffers;
using System.Text.Json;
using Google.Protobuf;
using Graft.Client;
using MemoryPack;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Graft.Guide.Tests;

class MemoryPackFormat<T> : IGraftSerializer<T>
{
    public void Serialize(T value, IBufferWriter<byte> destination) =>
        MemoryPackSerializer.Serialize(destination, value);

    public T Deserialize(ReadOnlySpan<byte> source)
    {
        T? value = default;
        int read = MemoryPackSerializer.Deserialize(source, ref value);
        return read == source.Length ? value! : throw new InvalidDataException("The value is followed by more data.");
    }
}

[MemoryPackable]
partial record Score(string Player, long Points);

class Scoreboard : IStateMachine<Score, long>
{
    private Dictionary<string, long> _points = [];

    public long Apply(Score command, AppliedAt at) =>
        _points[command.Player] = _points.GetValueOrDefault(command.Player) + command.Points;

    public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, _points);

    public void Load(Stream snapshot) => _points = JsonSerializer.Deserialize<Dictionary<string, long>>(snapshot)!;
}

class ProtobufFormat<T>(MessageParser<T> parser) : IGraftSerializer<T>
    where T : IMessage<T>
{
    private readonly MessageParser<T> _parser = parser.WithDiscardUnknownFields(true);

    public void Serialize(T value, IBufferWriter<byte> destination) => value.WriteTo(destination);

    public T Deserialize(ReadOnlySpan<byte> source)
    {
        // The message is shorter than its source if the parser has discarded a field that this version doesn't know.
        T message = _parser.ParseFrom(source);
        return message.CalculateSize() == source.Length ? message : throw new InvalidDataException("Unknown fields.");
    }
}

class Warehouse : IStateMachine<Restock, StockLevel>
{
    private Dictionary<string, long> _stock = [];

    public StockLevel Apply(Restock command, AppliedAt at) =>
        new() { Count = _stock[command.Item] = _stock.GetValueOrDefault(command.Item) + command.Count };

    public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, _stock);

    public void Load(Stream snapshot) => _stock = JsonSerializer.Deserialize<Dictionary<string, long>>(snapshot)!;
}

static class Serializers
{
    public static void AddScoreboard(HostApplicationBuilder builder)
    {
        builder.Services.AddGraft<Scoreboard, Score, long>(
            builder.Configuration.GetSection("Graft"),
            new MemoryPackFormat<Score>(),
            new MemoryPackFormat<long>()
        );
    }

    public static void AddWarehouse(HostApplicationBuilder builder)
    {
        builder.Services.AddGraft<Warehouse, Restock, StockLevel>(
            builder.Configuration.GetSection("Graft"),
            new ProtobufFormat<Restock>(Restock.Parser),
            new ProtobufFormat<StockLevel>(StockLevel.Parser)
        );
    }

    public static async Task<long> RestockRemotelyAsync(GraftClient client)
    {
        WriteResult written = await client.WriteAsync(new Restock { Item = "bolt", Count = 5 }.ToByteArray());
        StockLevel level = StockLevel.Parser.ParseFrom(written.Answer.Span);
        return level.Count;
    }
}
