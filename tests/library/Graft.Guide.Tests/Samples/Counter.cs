using System.Text.Json;
using System.Text.Json.Serialization;

namespace Graft.Guide.Tests;

record Add(long Amount);

record Times(long Factor);

class Counter : IStateMachine<Add, long>, IRemoteQueries<Times, long>
{
    public long Total { get; private set; }

    public long Apply(Add command, AppliedAt at) => Total += command.Amount;

    public long Answer(Times query) => Total * query.Factor;

    public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, Total);

    public void Load(Stream snapshot) => Total = JsonSnapshot.Load<long>(snapshot);
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)] // the format of the other overload, and of clients
[JsonSerializable(typeof(Add))]
[JsonSerializable(typeof(Times))] // the query and answer types of IRemoteQueries belong in the same context
[JsonSerializable(typeof(long))]
internal sealed partial class CounterJson : JsonSerializerContext;
