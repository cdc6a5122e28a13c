namespace Graft.Sqlite;

/// <summary>The <see cref="SqlRules"/> of each release. <c>eng/freeze-release.py</c> adds the next set.</summary>
internal static class RuleSets
{
    /// <summary>The rule set of the first release.</summary>
    internal static readonly SqlRules First = new()
    {
        Number = 1,
        ReleasedAs = "costs 3",
        ReleasedForNewer = ", newer 1",
    };

    /// <summary>The rule set of the second release.</summary>
    internal static readonly SqlRules Second = new()
    {
        Number = 2,

        // The set had no name in that release, so nodes of that release identify the set by this list of properties.
        ReleasedAs =
            "SqlRules { Number = 2, AddsVirtualTables = True, AgreesOnTimeZone = True, "
            + "DropsStatistics = True, ExpectsRowCounts = True, FunctionArgumentsMax = 1000, "
            + "HasDecimals = True, HasLocalTime = True, HidesOwnTables = True, JudgesOpenedTables = True, "
            + "KeepsRowIds = True, LeavesOutStatistics = True, LeavesUnopenedIndexes = True, "
            + "MarksSubtypes = True, ReadsVirtualTables = True, SqlBytesMax = 67108864, StepsOfUpkeep = 32, "
            + "SwitchesForeignKeys = True, TakesParts = True, TakesSettings = True, TakesTransactions = True, "
            + "TrustsSchema = True, ValueLevelMax = 7 }",
        AgreesOnTimeZone = true,
        DropsStatistics = true,
        ExpectsRowCounts = true,
        FunctionArgumentsMax = 1_000,
        HasDecimals = true,
        HasLocalTime = true,
        HidesOwnTables = true,
        JudgesOpenedTables = true,
        KeepsRowIds = true,
        LeavesOutStatistics = true,
        LeavesUnopenedIndexes = true,
        MarksSubtypes = true,
        ReadsVirtualTables = true,
        SqlBytesMax = 64 << 20,
        StepsOfUpkeep = 32,
        SwitchesForeignKeys = true,
        TakesParts = true,
        TakesSettings = true,
        TakesTransactions = true,
        TrustsSchema = true,
        ValueLevelMax = 7,
    };

    /// <summary>The rule set of the third release.</summary>
    internal static readonly SqlRules Third = Second with
    {
        Number = 3,

        // Pre-release builds identify the set by this list of properties.
        ReleasedAs =
            "SqlRules { Number = 3, AddsVirtualTables = True, AgreesOnTimeZone = True, "
            + "ChecksLongTexts = True, ComparesBrokenRows = True, ComparesIndexes = True, "
            + "ComparesInsertedColumns = True, ChecksAddedColumns = True, BoundsCollectedTexts = True, "
            + "DropsStatistics = True, ExpectsRowCounts = True, FollowsClock = True, FunctionArgumentsMax = 1000, "
            + "HasDecimals = True, HasLocalTime = True, HidesConditions = True, HasOwnSubstring = True, "
            + "HidesOwnTables = True, JudgesKeysByStatement = True, JudgesOpenedTables = True, "
            + "KeepsLongPieces = True, KeepsLevels = True, KeepsLocalesInIndexes = True, KeepsRowIds = True, "
            + "LeavesOutStatistics = True, LeavesUnopenedIndexes = True, MarksSubtypes = True, ReadsAsSqlite = True, "
            + "MergesByCommand = True, PreparesTwice = True, ReadsVirtualTables = True, SqlBytesMax = 67108864, "
            + "StepsOfUpkeep = 32, SwitchesForeignKeys = True, TakesCounters = True, "
            + "SwitchesRecursiveTriggers = True, TakesParts = True, TakesSettings = True, TakesTransactions = True, "
            + "TellsJournal = True, TellsResults = True, TrustsSchema = True, UndoesWholeStatements = True, "
            + "ValueLevelMax = 7 }",
        ComparesBrokenRows = true,
        ComparesIndexes = true,
        BoundsCollectedTexts = true,
        ComparesInsertedColumns = true,
        FollowsClock = true,
        HidesConditions = true,
        JudgesKeysByStatement = true,
        TakesCounters = true,
        ChecksAddedColumns = true,
        ChecksLongTexts = true,
        HasOwnSubstring = true,
        KeepsLevels = true,
        KeepsLocalesInIndexes = true,
        KeepsLongPieces = true,
        MergesByCommand = true,
        PreparesTwice = true,
        TellsJournal = true,
        TellsResults = true,
        UndoesWholeStatements = true,
        ReadsAsSqlite = true,
    };

    /// <summary>The rule set of version 0.3.0.</summary>
    internal static readonly SqlRules Fourth = Third with
    {
        Number = 4,
        AuthorizesSenders = true,
        ReleasedAs =
            "SqlRules { Number = 4, AcceptsForeignKeysOn = True, AuthorizesSenders = True, "
            + "AddsVirtualTables = True, AgreesOnTimeZone = True, ChargesForLongTokens = True, "
            + "ChecksLongTexts = True, ComparesBrokenRows = True, ComparesIndexes = True, "
            + "ComparesInsertedColumns = True, ChecksAddedColumns = True, BoundsCollectedTexts = True, "
            + "BoundsEstimates = True, BoundsTriggerMemory = True, MatchesShadowTablesByModule = True, "
            + "RejectsKeysToOwnTables = True, QualifiesPragmaFunctions = True, LoadsUncheckableIndexes = True, "
            + "GuardsShadowTables = True, ChecksColumnCalls = True, DropsStatistics = True, "
            + "DropsWithoutCascade = True, ExpectsRowCounts = True, FollowsClock = True, FunctionArgumentsMax = 1000, "
            + "HasDecimals = True, HasLocalTime = True, HidesConditions = True, HasOwnSubstring = True, "
            + "HidesOwnTables = True, JudgesKeysByStatement = True, JudgesOpenedTables = True, "
            + "KeepsLongPieces = True, KeepsLevels = True, KeepsLocalesInIndexes = True, KeepsRowIds = True, "
            + "LeavesOutStatistics = True, LeavesUnopenedIndexes = True, MarksSubtypes = True, ReadsAsSqlite = True, "
            + "MergesByCommand = True, PreparesTwice = True, ReadsVirtualTables = True, RestrictsLocales = True, "
            + "ReportsFailedCommits = True, ResetsEstimatesOnRollback = True, HasStandardErrors = True, "
            + "SqlBytesMax = 67108864, StepsOfUpkeep = 32, SwitchesForeignKeys = True, TakesCounters = True, "
            + "SwitchesRecursiveTriggers = True, TakesParts = True, TakesSettings = True, TakesTransactions = True, "
            + "TellsJournal = True, TellsResults = True, TrustsSchema = True, UndoesWholeStatements = True, "
            + "ValueLevelMax = 7, AllowsEffects = True }",
        AcceptsForeignKeysOn = true,
        DropsWithoutCascade = true,
        AllowsEffects = true,
        BoundsEstimates = true,
        BoundsTriggerMemory = true,
        MatchesShadowTablesByModule = true,
        RejectsKeysToOwnTables = true,
        QualifiesPragmaFunctions = true,
        LoadsUncheckableIndexes = true,
        GuardsShadowTables = true,
        ChecksColumnCalls = true,
        ChargesForLongTokens = true,
        RestrictsLocales = true,
        ResetsEstimatesOnRollback = true,
        HasStandardErrors = true,
        ReportsFailedCommits = true,
    };

    /// <summary>The rule set of version 0.4.0.</summary>
    internal static readonly SqlRules Fifth = Fourth with
    {
        Number = 5,
        CarriesConnections = true,
        ExplainsResultLimit = true,
        MeasuresMemory = true,
        MarksCheapCommits = true,
        ReleasedAs =
            "SqlRules { Number = 5, AcceptsForeignKeysOn = True, AuthorizesSenders = True, AgreesOnTimeZone = True, "
            + "ChargesForLongTokens = True, ChecksLongTexts = True, ComparesBrokenRows = True, "
            + "ComparesIndexes = True, ComparesInsertedColumns = True, ChecksAddedColumns = True, "
            + "BoundsCollectedTexts = True, BoundsEstimates = True, BoundsTriggerMemory = True, "
            + "MatchesShadowTablesByModule = True, RejectsKeysToOwnTables = True, QualifiesPragmaFunctions = True, "
            + "LoadsUncheckableIndexes = True, GuardsShadowTables = True, ChecksColumnCalls = True, "
            + "DropsStatistics = True, DropsWithoutCascade = True, ExpectsRowCounts = True, FollowsClock = True, "
            + "FunctionArgumentsMax = 1000, HasDecimals = True, HasLocalTime = True, HidesConditions = True, "
            + "HasOwnSubstring = True, HidesOwnTables = True, JudgesKeysByStatement = True, "
            + "JudgesOpenedTables = True, KeepsLongPieces = True, KeepsLevels = True, KeepsLocalesInIndexes = True, "
            + "KeepsRowIds = True, LeavesOutStatistics = True, LeavesUnopenedIndexes = True, MarksSubtypes = True, "
            + "CarriesConnections = True, MarksCheapCommits = True, ReadsAsSqlite = True, MergesByCommand = True, "
            + "PreparesTwice = True, ReadsVirtualTables = True, RestrictsLocales = True, ReportsFailedCommits = True, "
            + "ResetsEstimatesOnRollback = True, HasStandardErrors = True, SqlBytesMax = 67108864, "
            + "StepsOfUpkeep = 32, SwitchesForeignKeys = True, TakesCounters = True, TakesParts = True, "
            + "TakesSettings = True, TakesTransactions = True, TellsJournal = True, TellsResults = True, "
            + "TrustsSchema = True, UndoesWholeStatements = True, ValueLevelMax = 7, AllowsEffects = True, "
            + "ExplainsResultLimit = True, MeasuresMemory = True, ExtendsRowChanges = True, "
            + "HasClusterSettings = True, Additions = write-time-limit write-lock }",
        ExtendsRowChanges = true,
        HasClusterSettings = true,
    };

    /// <summary>The rule set of version 0.5.0.</summary>
    internal static readonly SqlRules Sixth = Fifth with
    {
        Number = 6,
        HidesTablesFromEmptyCall = true,
        LoadsExtensions = true,
        HasUuids = true,
        UpdatesStatistics = true,
        HasNamedDatabases = true,
        ReleasedAs =
            "SqlRules { Number = 6, AcceptsForeignKeysOn = True, AuthorizesSenders = True, AgreesOnTimeZone = True, "
            + "ChargesForLongTokens = True, ChecksLongTexts = True, ComparesBrokenRows = True, "
            + "ComparesIndexes = True, ComparesInsertedColumns = True, ChecksAddedColumns = True, "
            + "BoundsCollectedTexts = True, BoundsEstimates = True, BoundsTriggerMemory = True, "
            + "MatchesShadowTablesByModule = True, RejectsKeysToOwnTables = True, QualifiesPragmaFunctions = True, "
            + "LoadsUncheckableIndexes = True, GuardsShadowTables = True, ChecksColumnCalls = True, "
            + "DropsStatistics = True, DropsWithoutCascade = True, ExpectsRowCounts = True, FollowsClock = True, "
            + "FunctionArgumentsMax = 1000, HasDecimals = True, HasLocalTime = True, HidesConditions = True, "
            + "HasOwnSubstring = True, HidesOwnTables = True, JudgesKeysByStatement = True, "
            + "JudgesOpenedTables = True, KeepsLongPieces = True, KeepsLevels = True, KeepsLocalesInIndexes = True, "
            + "KeepsRowIds = True, LeavesOutStatistics = True, LeavesUnopenedIndexes = True, MarksSubtypes = True, "
            + "CarriesConnections = True, MarksCheapCommits = True, ReadsAsSqlite = True, MergesByCommand = True, "
            + "PreparesTwice = True, ReadsVirtualTables = True, RestrictsLocales = True, ReportsFailedCommits = True, "
            + "ResetsEstimatesOnRollback = True, HasStandardErrors = True, SqlBytesMax = 67108864, "
            + "StepsOfUpkeep = 32, SwitchesForeignKeys = True, TakesCounters = True, TakesParts = True, "
            + "TakesSettings = True, TakesTransactions = True, TellsJournal = True, TellsResults = True, "
            + "TrustsSchema = True, UndoesWholeStatements = True, ValueLevelMax = 7, AllowsEffects = True, "
            + "ExplainsResultLimit = True, MeasuresMemory = True, ExtendsRowChanges = True, "
            + "HasClusterSettings = True, HidesTablesFromEmptyCall = True, LoadsExtensions = True, HasUuids = True, "
            + "UpdatesStatistics = True, HasNamedDatabases = True, Additions = optimize-interval }",
    };

    /// <summary>The rule set of version 0.6.0.</summary>
    internal static readonly SqlRules Seventh = Sixth with
    {
        Number = 7,
        ReleasedAs =
            "SqlRules { Number = 7, AcceptsForeignKeysOn = True, AuthorizesSenders = True, AgreesOnTimeZone = True, "
            + "ChargesForLongTokens = True, ChecksLongTexts = True, ComparesBrokenRows = True, "
            + "ComparesIndexes = True, ComparesInsertedColumns = True, ChecksAddedColumns = True, "
            + "BoundsCollectedTexts = True, BoundsEstimates = True, BoundsTriggerMemory = True, "
            + "MatchesShadowTablesByModule = True, RejectsKeysToOwnTables = True, QualifiesPragmaFunctions = True, "
            + "LoadsUncheckableIndexes = True, GuardsShadowTables = True, ChecksColumnCalls = True, "
            + "DropsStatistics = True, DropsWithoutCascade = True, ExpectsRowCounts = True, FollowsClock = True, "
            + "FunctionArgumentsMax = 1000, HasDecimals = True, HasLocalTime = True, HidesConditions = True, "
            + "HasOwnSubstring = True, HidesOwnTables = True, JudgesKeysByStatement = True, "
            + "JudgesOpenedTables = True, KeepsLongPieces = True, KeepsLevels = True, KeepsLocalesInIndexes = True, "
            + "KeepsRowIds = True, LeavesOutStatistics = True, LeavesUnopenedIndexes = True, MarksSubtypes = True, "
            + "CarriesConnections = True, MarksCheapCommits = True, ReadsAsSqlite = True, MergesByCommand = True, "
            + "PreparesTwice = True, ReadsVirtualTables = True, RestrictsLocales = True, ReportsFailedCommits = True, "
            + "ResetsEstimatesOnRollback = True, HasStandardErrors = True, SqlBytesMax = 67108864, "
            + "StepsOfUpkeep = 32, SwitchesForeignKeys = True, TakesCounters = True, TakesParts = True, "
            + "TakesSettings = True, TakesTransactions = True, TellsJournal = True, TellsResults = True, "
            + "TrustsSchema = True, UndoesWholeStatements = True, ValueLevelMax = 7, AllowsEffects = True, "
            + "ExplainsResultLimit = True, MeasuresMemory = True, ExtendsRowChanges = True, "
            + "HasClusterSettings = True, HidesTablesFromEmptyCall = True, LoadsExtensions = True, HasUuids = True, "
            + "UpdatesStatistics = True, HasNamedDatabases = True, ChecksAffectedKeys = True, "
            + "ResetsIndexOptions = True, OrdersTimes = True, HasUniqueDatabaseIds = True, CopiesDatabases = True, "
            + "FiltersExtensions = True, ChecksPastIgnoredFaults = True, LoadsMistypedBlobs = True, "
            + "HasDefaultMaxSize = True, ConfinesBackupPermission = True, Additions =  }",
        HasDefaultMaxSize = true,
        ConfinesBackupPermission = true,
        ChecksAffectedKeys = true,
        ResetsIndexOptions = true,
        OrdersTimes = true,
        HasUniqueDatabaseIds = true,
        CopiesDatabases = true,
        FiltersExtensions = true,
        ChecksPastIgnoredFaults = true,
        LoadsMistypedBlobs = true,
    };

    /// <summary>The rule set of version 0.7.0. This set is unreleased and can still change.</summary>
    internal static readonly SqlRules Eighth = Seventh with
    {
        Number = 8,
        ReleasedAs = null,
        AbortsFailedTransactions = true,
        RefusesDropsAfterFailure = true,
        ChecksValuesFirst = true,
        ComparesRequests = true,
        ChecksAllValueTypes = true,
        HasDryRuns = true,
        HasCommitHandles = true,
        HasClientFunctions = true,
        ExplainsUnsafePragmas = true,
        HasDjangoFunctions = true,
        NarrowsKeyChecks = true,
        ExplainsValueLimit = true,
        LimitsNesting = true,
    };

    /// <summary>
    /// The newest set under which statements are replicated, and the one to which a conversion raises older sets. All
    /// supported releases have this set.
    /// </summary>
    internal static SqlRules LastForStatements => Seventh;

    /// <summary>All rule sets in this build, oldest first.</summary>
    internal static IReadOnlyList<SqlRules> All { get; } =
    [First, Second, Third, Fourth, Fifth, Sixth, Seventh, Eighth];

    /// <summary>The set that a new cluster starts with, and that an existing cluster upgrades to.</summary>
    internal static SqlRules Newest => All[^1];
}
