using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Initialized = Graft.Tests.UnsetPropertyTests.Initialized;

namespace Graft.Tests;

/// <summary>
/// Describes <see cref="Initialized"/> as the source generator did before .NET 11, which always assigned an init-only
/// property. A library that targets an earlier framework still has such metadata.
/// </summary>
internal sealed class OverwritingResolver : IJsonTypeInfoResolver
{
    internal JsonSerializerOptions Options => new(JsonSerializerDefaults.Web) { TypeInfoResolver = this };

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) =>
        type != typeof(Initialized)
            ? new DefaultJsonTypeInfoResolver().GetTypeInfo(type, options)
            : JsonMetadataServices.CreateObjectInfo(
                options,
                new JsonObjectInfoValues<Initialized>
                {
                    ObjectWithParameterizedConstructorCreator = static values => new Initialized((string)values[0])
                    {
                        Currency = (string?)values[1],
                    },
                    ConstructorAttributeProviderFactory = static () => typeof(Initialized).GetConstructors()[0],
                    ConstructorParameterMetadataInitializer = static () =>
                        [Parameter(nameof(Initialized.Key), 0), Parameter(nameof(Initialized.Currency), 1)],
                    PropertyMetadataInitializer = _ =>
                        [
                            Property(options, nameof(Initialized.Key), static each => each.Key),
                            Property(options, nameof(Initialized.Currency), static each => each.Currency),
                        ],
                }
            );

    private static JsonParameterInfoValues Parameter(string name, int position) =>
        new()
        {
            Name = name,
            ParameterType = typeof(string),
            Position = position,
            IsNullable = position > 0,
            IsMemberInitializer = position > 0,
        };

    private static JsonPropertyInfo Property(
        JsonSerializerOptions options,
        string name,
        Func<Initialized, string?> get
    ) =>
        JsonMetadataServices.CreatePropertyInfo(
            options,
            new JsonPropertyInfoValues<string>
            {
                IsProperty = true,
                IsPublic = true,
                DeclaringType = typeof(Initialized),
                PropertyName = name,
                Getter = each => get((Initialized)each),
                Setter = static (_, _) => throw new InvalidOperationException("The property is init-only."),
            }
        );
}
