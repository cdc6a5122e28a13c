using System.Text.Json;
using System.Text.Json.Serialization;

namespace Graft.DataProtection;

/// <summary>The JSON contract of stored keys. Existing keys were written with the web defaults.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(KeyElement))]
internal sealed partial class KeyElementJson : JsonSerializerContext;
