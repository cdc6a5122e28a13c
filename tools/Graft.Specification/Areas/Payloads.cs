using Microsoft.EntityFrameworkCore.TestModels.ManyToManyModel;

namespace Graft.Specification;

/// <summary>Configures the database defaults that the many-to-many tests expect.</summary>
internal static class Payloads
{
    internal static void SetDefaults(ModelBuilder model)
    {
        model.Entity<JoinOneSelfPayload>().Property(join => join.Payload).HasDefaultValueSql("CURRENT_TIMESTAMP");
        model
            .Entity<UnidirectionalJoinOneSelfPayload>()
            .Property(join => join.Payload)
            .HasDefaultValueSql("CURRENT_TIMESTAMP");
        model.Entity<JoinOneToThreePayloadFull>().Property(join => join.Payload).HasDefaultValue("Generated");
        model
            .Entity<UnidirectionalJoinOneToThreePayloadFull>()
            .Property(join => join.Payload)
            .HasDefaultValue("Generated");
        foreach (string prefix in (string[])["", "Unidirectional"])
        {
            model
                .SharedTypeEntity<Dictionary<string, object>>($"{prefix}JoinOneToThreePayloadFullShared")
                .IndexerProperty<string>("Payload")
                .HasDefaultValue("Generated");
        }
    }
}
